import { DatabaseBackup, HardDrive } from 'lucide-react';
import { type ReactNode, useState } from 'react';
import { useConsole } from '../context';
import { sentence, some } from '../format';
import * as api from '../operations';
import { Opens } from '../parts/action';
import { Card } from '../parts/card';
import { Effects } from '../parts/confirm';
import { Ask } from '../parts/dialog';
import { Trouble } from '../parts/page';
import { Select } from '../parts/resource';
import { State, type Verdict } from '../parts/state';
import { Ago, Time } from '../parts/time';
import { ofKinds, useQuery } from '../query';
import { Choice, Effect, Item } from './effect';
import type { Project } from './project';

type Undo = api.UndoFactsFragment;

export function OffersUndo({ project }: { project: Project }): ReactNode {
  const version = project.applied?.undoVersion;
  if (!version) return null;
  return (
    <Opens
      label="Roll back with data"
      icon={DatabaseBackup}
      whole
      dialog={() => <RollbackDialog project={project} version={version} data />}
    />
  );
}

export function RollbackDialog({
  project: { name, applied },
  version,
  data = false,
}: {
  project: Project;
  version: number;
  data?: boolean;
}): ReactNode {
  const { client, say } = useConsole();
  const [runOneShots, setRunOneShots] = useState(false);
  const [withData, setWithData] = useState(data);
  const [decided, setDecided] = useState<Record<string, string>>({});
  const those = (decision: string): string[] => Object.keys(decided).filter((volume) => decided[volume] === decision);
  const input = {
    name,
    version,
    runOneShots,
    withData: withData ? { restore: those('restore'), keep: those('keep') } : undefined,
  };
  const loaded = useQuery(api.PlanProjectRollback, { input }, ofKinds('PROJECT_VERSION'));
  const plan = loaded.data?.planProjectRollback;
  const undo = plan?.undo;
  const ready = plan && !undo?.volumes.some((volume) => volume.undecided);
  const rollBack = async (): Promise<undefined> => {
    const data = input.withData && { ...input.withData, baseVersion: plan?.baseVersion };
    await client.run(api.RollbackProject, { input: { ...input, withData: data } });
    say(`Rolling ${name} back to version ${version}.`);
  };
  const volumes = undo?.volumes.map((volume) => (
    <Item
      key={volume.name}
      icon={HardDrive}
      name={volume.name}
      hint={sentence(volume.reason)}
      verdict={verdictOfVolume(volume)}
    />
  ));
  const asked = new Set([
    ...Object.keys(decided),
    ...(undo?.volumes.filter((v) => v.undecided).map((v) => v.name) ?? []),
  ]);
  const label = withData ? 'Roll back with data' : 'Roll back';
  return (
    <Ask
      title={`Roll ${name} back to version ${version}?`}
      submit={ready ? label : undefined}
      leave="Cancel"
      danger
      onSubmit={ready ? rollBack : undefined}
    >
      {applied?.undoPoints.some((point) => point.version === version && point.status === 'SUCCEEDED') && (
        <Choice checked={withData} onChange={setWithData}>
          Also return to the data from before the update
        </Choice>
      )}
      {undo && (
        <p>
          Data as of{' '}
          <b>
            <Time at={undo.dataAt} />
          </b>{' '}
          (<Ago at={undo.dataAt} />
          ).
        </p>
      )}
      <Effects mutation={api.RollbackProject.text} input={input} />
      <Trouble of={loaded} />
      {plan && <Effect plan={plan} volumes={volumes} />}
      {undo && undo.changedSecrets.length > 0 && (
        <p>
          The apps get the earlier values of these secrets: <bdi>{some(undo.changedSecrets)}</bdi>
        </p>
      )}
      {withData &&
        [...asked].sort().map((volume) => (
          <Select
            key={volume}
            label={`Data of ${volume}`}
            value={decided[volume] ?? ''}
            onChange={(event) => setDecided({ ...decided, [volume]: event.target.value })}
          >
            <option value="">Choose…</option>
            <option value="keep">Keep the present data</option>
            <option value="restore">Restore it, for all of its users</option>
          </Select>
        ))}
      <Choice checked={runOneShots} onChange={setRunOneShots}>
        Run one-shot services again, such as migrations
      </Choice>
    </Ask>
  );
}

function verdictOfVolume({ undecided, restored }: Undo['volumes'][number]): Verdict {
  if (undecided) return { state: 'UNDECIDED', severity: 'WARNING' };
  return restored ? { state: 'RESTORE', severity: 'BUSY' } : { state: 'KEPT', severity: 'IDLE' };
}

// UndoNotice shows the progress of a rollback with data, and afterwards where the later writes are.
export function UndoNotice({ undo }: { undo: Undo }): ReactNode {
  const ended: Record<string, api.Severity> = { SUCCEEDED: 'OK', FAILED: 'CRITICAL' };
  const kept = undo.volumes.map((volume) => volume.keptAs).filter(Boolean);
  return (
    <Card
      title={`Rollback to version ${undo.version} with its data`}
      icon={DatabaseBackup}
      actions={<State of={{ state: undo.status, severity: ended[undo.status] ?? 'BUSY' }} />}
      hint={
        undo.status === 'SUCCEEDED' && kept.length > 0 ? (
          <>
            What was written after <Time at={undo.dataAt} /> is kept in <bdi>{kept.join(', ')}</bdi>.
          </>
        ) : (
          <bdi>{sentence(undo.statusReason)}</bdi>
        )
      }
    />
  );
}
