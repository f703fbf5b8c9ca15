import { type ReactNode, useState } from 'react';
import { useConsole } from '../context';
import * as api from '../operations';
import { Confirm } from '../parts/confirm';
import { Trouble } from '../parts/page';
import { Table } from '../parts/table';
import { Ago } from '../parts/time';
import { useQuery } from '../query';

/** Shows the plan for a lost node, and begins its recovery. */
export function RecoverDialog({ id }: { id: string }): ReactNode {
  const { client, say } = useConsole();
  const [allowEmpty, setAllowEmpty] = useState(false);
  const loaded = useQuery(api.PlanNodeRecovery, { id, allowEmpty });
  const plan = loaded.data?.planNodeRecovery;
  const parts = plan?.parts ?? [];
  const volumes = parts.flatMap((part) => part.volumes.map((volume) => ({ ...volume, owner: part.name })));
  const notes = [
    ...parts.filter((part) => part.obstacle).map((part) => `Not recovered: ${part.name}: ${part.obstacle}`),
    ...(plan?.leftBehind ?? []).map((sentence) => `Not recovered: ${sentence}`),
    ...(plan?.warnings ?? []).map((warning) => `Warning: ${warning.message}; ${warning.avoid}`),
  ];
  const submit = async (): Promise<undefined> => {
    await client.run(api.RecoverNode, { id, allowEmpty });
    say(`Recover ${id}: accepted.`);
  };
  const canBegin = parts.some((part) => !part.obstacle);
  return (
    <Confirm
      title={`Recover ${id}?`}
      submit={canBegin ? 'Recover' : undefined}
      mutation={api.RecoverNode.text}
      input={{ id }}
      onSubmit={submit}
    >
      <Trouble of={loaded} />
      <Table
        label="plan"
        rows={plan ? volumes : undefined}
        id={(v) => v.name}
        empty="No volume is lost."
        columns={[
          { title: 'Name', cell: (v) => <bdi className="name">{v.owner}</bdi> },
          { title: 'Volume', cell: (v) => <bdi>{v.name}</bdi> },
          { title: 'Backup', cell: (v) => (v.backupAt ? <Ago at={v.backupAt} /> : 'None') },
          { title: 'To', cell: (v) => v.to },
        ]}
      />
      {notes.map((note) => (
        <p key={note}>
          <bdi>{note}</bdi>
        </p>
      ))}
      {(allowEmpty || volumes.some((v) => !v.backupAt)) && (
        <label className="row">
          <input type="checkbox" checked={allowEmpty} onChange={(e) => setAllowEmpty(e.target.checked)} /> Let volumes
          without a backup start empty
        </label>
      )}
    </Confirm>
  );
}
