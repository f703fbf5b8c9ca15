import type { ReactNode } from 'react';
import { useConsole } from '../context';
import { bytes, moment, quoted, rounded, word } from '../format';
import * as api from '../operations';
import { Action, Opens, WhoCan } from '../parts/action';
import { Ask, Field, textOf } from '../parts/dialog';
import { Page, Trouble } from '../parts/page';
import { Name, State } from '../parts/state';
import { type Column, Table } from '../parts/table';
import { Ago, Time } from '../parts/time';
import { ofKinds, usePages } from '../query';

type Volume = NonNullable<api.VolumesQuery['volumes']>['edges'][number]['node'];
type Backups = NonNullable<api.VolumeRecordsQuery['volumeRecords']>['edges'][number]['node'];
type Job = NonNullable<api.VolumeJobsQuery['volumeJobs']>['edges'][number]['node'];

// Row is a volume on a machine, or one of which only backups are left.
interface Row {
  name: string;
  volume?: Volume;
  record?: Backups;
}

export function DataPage(): ReactNode {
  const volumes = usePages(
    api.Volumes,
    {},
    { pick: (r) => r.volumes, concerns: ofKinds('NODE', 'INSTANCE', 'APP', 'VOLUME') },
  );
  const records = usePages(
    api.VolumeRecords,
    {},
    { pick: (r) => r.volumeRecords, concerns: ofKinds('VOLUME'), pages: 100 },
  );
  const jobs = usePages(api.VolumeJobs, {}, { pick: (r) => r.volumeJobs, concerns: ofKinds('VOLUME_JOB'), pages: 10 });
  const byName = new Map(records.data?.map(({ node }) => [node.name, node]));
  const rows: Row[] =
    volumes.data?.map(({ node }) => ({ name: node.name, volume: node, record: byName.get(node.name) })) ?? [];
  for (const { name } of rows) byName.delete(name);
  if (!volumes.more) rows.push(...[...byName.values()].map((record) => ({ name: record.name, record })));
  const newest = jobs.data?.map(({ node }) => node).sort((a, b) => Date.parse(b.createdAt) - Date.parse(a.createdAt));
  return (
    <Page
      title="Data"
      source={{ op: api.VolumeRecords, command: 'muster volume list' }}
      actions={<WhoCan whole what="back up, restore and delete volumes" />}
    >
      <Trouble of={volumes.data ? records : volumes} />
      {volumes.data && records.data && (
        <Table
          label="volumes"
          columns={columns}
          rows={rows}
          id={(r) => `${r.name}/${r.volume?.node?.id}`}
          more={volumes.more}
          empty="There are no volumes. An app gets one with muster deploy --volume NAME:PATH."
        />
      )}
      {newest && newest.length > 0 && (
        <>
          <h2>Recent jobs</h2>
          <Table label="jobs" columns={jobColumns} rows={newest.slice(0, 20)} id={(j) => j.id} empty="" />
        </>
      )}
    </Page>
  );
}

function Users({ owner, apps, instances }: Volume): ReactNode {
  return (
    <>
      {owner && !apps.includes(owner) && <div className="muted">Left behind by {owner}</div>}
      {apps.map((app) => (
        <div key={app}>
          {app} {app === owner && <span className="muted">(owner)</span>}
        </div>
      ))}
      {instances.map((i) => (
        <div key={i.id}>
          <Name kind="INSTANCE" id={i.id} name={i.name} />
        </div>
      ))}
    </>
  );
}

function LastBackup({ record }: Row): ReactNode {
  const last = record?.backups[0];
  return (
    <>
      {last ? (
        <>
          <Ago at={last.at} />, {bytes(last.size)}
        </>
      ) : (
        <State of={{ state: 'NO_BACKUP', severity: 'IDLE' }} />
      )}
      {record?.failure && (
        <p>
          <State of={{ state: 'FAILED', severity: 'CRITICAL' }} /> <bdi>{record.failure}</bdi>
        </p>
      )}
    </>
  );
}

function LastRestore({ record }: Row): ReactNode {
  const test = record?.verification;
  if (!test) return <State of={{ state: 'NEVER_TESTED', severity: 'IDLE' }} />;
  if (!test.restorable) {
    return (
      <>
        <State of={{ state: 'NOT_RESTORABLE', severity: 'CRITICAL' }} /> <Ago at={test.at} />: <bdi>{test.reason}</bdi>
      </>
    );
  }
  return (
    <>
      <State of={{ state: 'RESTORABLE', severity: 'OK' }} /> as of <Time at={test.dataAt ?? test.at} />, in{' '}
      {rounded(test.took)}
      {test.checked && ', and the app passed its checks'}
    </>
  );
}

function Actions({ name, volume, record }: Row): ReactNode {
  const of = { about: name, look: 'small', whole: true } as const;
  const saved = record?.backups.length ?? 0;
  return (
    <div className="row">
      {volume?.status === 'REPLACED' && (
        <Action
          label="Accept"
          op={api.AcceptVolume}
          variables={{ name, nodeId: volume.node?.id }}
          {...of}
          command={`muster volume accept ${quoted(name)}`}
          affects={`apps and backups use the directory on ${volume.node?.id} in place of the former data of ${name}. A copy that was made while an app ran lacks the later writes. If its disk is just not mounted, mount it instead`}
        />
      )}
      {volume?.status === 'PRESENT' && !volume.removing && (
        <Action label="Back up" op={api.BackUpVolume} variables={{ name }} {...of} />
      )}
      {saved > 0 && <Action label="Test" op={api.VerifyVolumeBackup} variables={{ name }} {...of} />}
      {record && saved > 0 && <Opens label="Restore" {...of} dialog={() => <RestoreDialog record={record} />} />}
      {volume?.instances.length === 0 && volume.apps.length === 0 && !volume.removing && (
        <Action
          label="Delete"
          op={api.RemoveVolume}
          variables={{ name, nodeId: volume.node?.id }}
          {...of}
          whole={false}
          command={`muster volume remove ${quoted(name)}`}
          affects={`all files of volume ${name} on ${volume.node?.id} are deleted. ${saved > 0 ? 'Its backups stay' : 'It has no backup'}`}
        />
      )}
    </div>
  );
}

const columns: Column<Row>[] = [
  {
    title: 'Volume',
    cell: (r) => (
      <>
        <bdi className="name">{r.name}</bdi>{' '}
        {r.volume?.removing && <State of={{ state: 'DELETING', severity: 'BUSY' }} />}
        {r.volume && r.volume.status !== 'PRESENT' && <State of={{ state: r.volume.status, severity: 'CRITICAL' }} />}
        {r.volume?.size != null && <div className="muted">{bytes(r.volume.size)}</div>}
      </>
    ),
  },
  { title: 'Machine', cell: ({ volume }) => (volume?.node ? <Name kind="NODE" id={volume.node.id} /> : 'none') },
  {
    title: 'Used by',
    wide: true,
    cell: ({ volume }) => volume && <Users {...volume} />,
  },
  { title: 'Last backup', cell: (r) => <LastBackup {...r} /> },
  { title: 'Last proven restore', long: true, cell: (r) => <LastRestore {...r} /> },
  { title: 'Actions', cell: (r) => <Actions {...r} /> },
];

const severities: Record<api.VolumeJobStatus, api.Severity> = {
  WAITING: 'BUSY',
  RUNNING: 'BUSY',
  SUCCEEDED: 'OK',
  FAILED: 'CRITICAL',
};

const jobColumns: Column<Job>[] = [
  { title: 'Job', cell: (j) => `${word(j.kind)} ${j.volumes.map((v) => v.name).join(', ')}` },
  { title: 'State', cell: (j) => <State of={{ state: j.status, severity: severities[j.status] }} /> },
  { title: 'Machine', wide: true, cell: (j) => j.node },
  { title: 'Created', cell: (j) => <Ago at={j.createdAt} /> },
  { title: 'Reason', long: true, cell: (j) => j.statusReason && <bdi>{j.statusReason}</bdi> },
  {
    title: 'Actions',
    cell: (j) =>
      severities[j.status] === 'BUSY' && (
        <Action label="Cancel" about={j.id} look="small" whole op={api.CancelVolumeJob} variables={{ id: j.id }} />
      ),
  },
];

function RestoreDialog({ record }: { record: Backups }): ReactNode {
  const { client, say } = useConsole();
  const submit = async (form: FormData): Promise<undefined> => {
    await client.run(api.RestoreVolume, {
      input: { name: record.name, backup: textOf(form, 'backup'), as: textOf(form, 'as') },
    });
    say(`Restore ${record.name}: accepted.`);
  };
  return (
    <Ask title={`Restore ${record.name}`} submit="Restore" onSubmit={submit}>
      <Field label="Backup">
        <select name="backup" autoFocus>
          {record.backups.map((b) => (
            <option key={b.id} value={b.id}>
              {moment(b.at)}, {bytes(b.size)}
            </option>
          ))}
        </select>
      </Field>
      <Field
        label="Name of the new volume"
        hint={`${record.name} stays as it is. To replace it, use muster volume restore.`}
      >
        <input name="as" required defaultValue={`${record.name}-restored`} spellCheck={false} />
      </Field>
    </Ask>
  );
}
