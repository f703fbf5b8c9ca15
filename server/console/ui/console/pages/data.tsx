import { Clock, Database, HardDrive, Plus, ShieldCheck } from 'lucide-react';
import type { ReactNode } from 'react';
import { useCluster, useConsole, useMay } from '../context';
import { CreateVolumeDialog, RestoreDialog, ScheduleDialog, type Volume, type VolumeRow } from '../dialogs/volume';
import { bytes, quoted, rounded, some } from '../format';
import * as api from '../operations';
import { Action, Opens, WhoCan } from '../parts/action';
import { BackupTarget } from '../parts/backups';
import { Card, Empty } from '../parts/card';
import { More } from '../parts/more';
import { Page, Trouble } from '../parts/page';
import {
  AppLinks,
  appPathsOf,
  brief,
  Buttons,
  None,
  Note,
  pollEvery,
  Subject,
  Totals,
  useFilter,
} from '../parts/resource';
import { Name, State } from '../parts/state';
import { type Column, Table } from '../parts/table';
import { Ago, Time } from '../parts/time';
import { type NodeOf, ofKinds, useList } from '../query';
import { href } from '../route';

type Activity = NodeOf<api.VolumeJobsQuery>;

// isAmong also matches the copies that restores make of a volume.
const isAmong = (name: string, only?: string[]): boolean =>
  !only || only.includes(name) || only.includes(name.replace(/(-restored|\.kept-[\d-]+)$/, ''));

export function DataPage(): ReactNode {
  return (
    <Page
      title="Data"
      below="The volumes of your apps, and their backups."
      source={{ op: api.VolumeRecords, command: 'muster volume list' }}
      actions={
        <>
          <WhoCan whole what="back up, restore and delete volumes" />
          <Opens label="Create volume" icon={Plus} whole dialog={() => <CreateVolumeDialog />} />
        </>
      }
    >
      <Volumes />
    </Page>
  );
}

// Volumes lists all volumes or those of some names, with their backups.
export function Volumes({ only }: { only?: string[] }): ReactNode {
  const { at } = useConsole();
  const seesTarget = useMay(api.DataTarget.role, true, api.DataTarget.text) && !at;
  const volumes = useList(
    api.Volumes,
    {},
    {
      concerns: ofKinds('NODE', 'INSTANCE', 'APP', 'VOLUME'),
      every: at ? undefined : 5 * pollEvery,
      pages: 10,
    },
  );
  const records = useList(api.VolumeRecords, {}, { concerns: ofKinds('VOLUME'), pages: 100 });
  const byName = new Map(records.data?.map((record) => [record.name, record]));
  const rows: VolumeRow[] =
    volumes.data?.map((volume) => ({ name: volume.name, volume, record: byName.get(volume.name) })) ?? [];
  for (const { name } of rows) byName.delete(name);
  if (!volumes.more) rows.push(...[...byName.values()].map((record) => ({ name: record.name, record })));
  const shown = rows.filter((r) => isAmong(r.name, only)).sort((a, b) => a.name.localeCompare(b.name));
  const { box, table } = useFilter('volumes', shown, (r) =>
    [r.name, r.volume?.node?.id, appPathsOf(r.volume)].join(' '),
  );
  const loaded = volumes.data && records.data;
  return (
    <>
      <Trouble of={volumes.data ? records : volumes} />
      {loaded && !only && rows.length > 0 && !volumes.more && <VolumeTotals rows={rows.filter((r) => r.volume)} />}
      {seesTarget && <BackupTarget />}
      {loaded && (
        <Card title="Volumes" actions={box}>
          <Table
            columns={columns}
            id={(r) => `${r.name}/${r.volume?.node?.id}`}
            empty={
              <Empty icon={Database} title="No volumes yet">
                A volume keeps the files of an app across deployments.
              </Empty>
            }
            {...table}
            more={table.more ?? volumes.more}
          />
        </Card>
      )}
      <RecentActivity only={only} />
    </>
  );
}

function VolumeTotals({ rows }: { rows: VolumeRow[] }): ReactNode {
  const saved = rows.flatMap((r) => r.record?.backups[0]?.at ?? []).sort();
  const sizes = rows.flatMap((r) => r.volume?.size ?? []);
  return (
    <Totals
      of={[
        { label: 'Volumes', icon: Database, value: rows.length },
        {
          label: 'Measured size',
          icon: HardDrive,
          value: sizes.length > 0 ? bytes(sizes.reduce((a, b) => a + b)) : '–',
        },
        {
          label: 'With a backup',
          icon: ShieldCheck,
          value: `${saved.length} of ${rows.length}`,
          severity: saved.length === rows.length && 'OK',
        },
        { label: 'Last backup', icon: Clock, value: saved.length > 0 ? <Ago at={saved.at(-1)} /> : 'None' },
      ]}
    />
  );
}

function Users(volume: Volume): ReactNode {
  const { owner, instances } = volume;
  const apps = appPathsOf(volume);
  const { lines } = useCluster();
  const isRootInUse = instances.some((i) => owner === `instance:${i.name}`);
  const plain = instances.filter((i) => apps.length === 0 || lines.INSTANCE.get(i.id)?.appId === '');
  return (
    <>
      {(apps.length > 0 || plain.length === 0) && <AppLinks names={apps} />}
      {plain.map((i) => (
        <div key={i.id}>
          <Name kind="INSTANCE" id={i.id} name={i.name} />
        </div>
      ))}
      <Note>
        {owner &&
          !isRootInUse &&
          (apps.includes(owner) ? apps.length > 1 && `Owner: ${owner}` : `Left behind by ${owner}`)}
      </Note>
    </>
  );
}

function Size({ volume }: VolumeRow): ReactNode {
  if (!volume?.node) return null;
  if (volume.removing) return <State of={{ state: 'DELETING', severity: 'BUSY' }} />;
  if (volume.status !== 'PRESENT') return <State of={{ state: volume.status, severity: 'CRITICAL' }} />;
  return volume.size == null ? <None text="Not measured" /> : bytes(volume.size);
}

function LastBackup({ record }: VolumeRow): ReactNode {
  const last = record?.backups[0];
  const notes = [
    last && `${record.backups.length} kept`,
    last?.foreign && 'by another server',
    record && record.every !== '0s' && `every ${brief(record.every)}`,
  ];
  return (
    <>
      {last ? <Ago at={last.at} /> : <None text="No backup" />}
      <Note>{notes.filter(Boolean).join(', ')}</Note>
      {record?.failure && (
        <>
          <State of={{ state: 'FAILED', severity: 'CRITICAL' }} />
          <Note>{record.failure}</Note>
        </>
      )}
    </>
  );
}

function LastTest({ record }: VolumeRow): ReactNode {
  const test = record?.verification;
  if (!record?.backups.length) return null;
  if (!test) return <None text="Never tested" />;
  if (!test.restorable)
    return (
      <>
        <State of={{ state: 'NOT_RESTORABLE', severity: 'CRITICAL' }} />
        <Note>
          <Ago at={test.at} />: {test.reason}
        </Note>
      </>
    );
  return (
    <>
      <State of={{ state: 'RESTORABLE', severity: 'OK' }} />
      <Note>
        as of <Time at={test.dataAt ?? test.at} />, in {rounded(test.took)}
      </Note>
      <Note>{test.checked ? 'The app passed its checks' : test.reason && `Files only: ${test.reason}`}</Note>
    </>
  );
}

function Actions({ row }: { row: VolumeRow }): ReactNode {
  const { name, volume, record } = row;
  const of = { about: name, look: 'small', whole: true } as const;
  const saved = record?.backups.length ?? 0;
  return (
    <Buttons>
      {volume?.status === 'REPLACED' && (
        <Action
          label="Accept"
          op={api.AcceptVolume}
          variables={{ name, nodeId: volume.node?.id }}
          {...of}
          command={`muster volume accept ${quoted(name)}`}
          asks
        />
      )}
      {record && saved > 0 && (
        <Opens label="Restore" {...of} dialog={() => <RestoreDialog record={record} exists={Boolean(volume)} />} />
      )}
      {volume?.status === 'PRESENT' && volume.node && !volume.removing && (
        <Action label="Back up" op={api.BackUpVolume} variables={{ name }} {...of} />
      )}
      <More label={`More actions for ${name}`}>
        {saved > 0 && <Action label="Test" op={api.VerifyVolumeBackup} variables={{ name }} {...of} />}
        {volume?.node && <Opens label="Schedule" {...of} dialog={() => <ScheduleDialog {...row} />} />}
        {volume?.instances.length === 0 && appPathsOf(volume).length === 0 && !volume.removing && (
          <Action
            label="Delete"
            op={api.RemoveVolume}
            variables={{ name, nodeId: volume.node?.id }}
            {...of}
            whole={false}
            command={`muster volume remove ${quoted(name)}`}
            asks
          />
        )}
      </More>
    </Buttons>
  );
}

const columns: Column<VolumeRow>[] = [
  {
    title: 'Volume',
    cell: ({ name, volume }) => (
      <Subject
        icon={Database}
        name={name}
        note={
          volume?.node ? (
            <>
              On <a href={href('nodes', volume.node.id)}>{volume.node.id}</a>
            </>
          ) : (
            'On no node'
          )
        }
      />
    ),
  },
  { title: 'Size', cell: (r) => <Size {...r} /> },
  { title: 'Used by', cell: ({ volume }) => volume && <Users {...volume} /> },
  { title: 'Last backup', cell: (r) => <LastBackup {...r} /> },
  { title: 'Restore test', cell: (r) => <LastTest {...r} /> },
  { title: 'Actions', cell: (r) => <Actions row={r} /> },
];

function RecentActivity({ only }: { only?: string[] }): ReactNode {
  const jobs = useList(api.VolumeJobs, {}, { concerns: ofKinds('VOLUME_JOB'), pages: 50 });
  const newest = jobs.data
    ?.filter((j) => j.volumes.some((v) => isAmong(v.name, only)))
    .sort((a, b) => Date.parse(b.createdAt) - Date.parse(a.createdAt));
  const rows = newest?.filter((j, k) => k < 10 || severities[j.status] === 'BUSY') ?? [];
  return (
    rows.length > 0 && (
      <Card title="Recent activity">
        <Table label="activity" columns={activityColumns} rows={rows} id={(j) => j.id} />
      </Card>
    )
  );
}

const severities: Record<api.VolumeJobStatus, api.Severity> = {
  WAITING: 'BUSY',
  RUNNING: 'BUSY',
  SUCCEEDED: 'OK',
  FAILED: 'CRITICAL',
};

const kinds: Record<api.VolumeJobKind, string> = {
  BACKUP: 'Backup',
  RESTORE: 'Restore',
  IMPORT: 'Import',
  VERIFY: 'Restore test',
  SCAN: 'Search for backups',
  SET_ASIDE: 'Renaming of an old copy',
  SEND: 'Move, sending',
  RECEIVE: 'Move, receiving',
};

const activityColumns: Column<Activity>[] = [
  { title: 'Activity', cell: (j) => kinds[j.kind] },
  { title: 'Volumes', cell: (j) => some(j.volumes.map((v) => v.name)) },
  {
    title: 'State',
    cell: (j) => <State of={{ state: j.status, severity: severities[j.status] }} />,
    note: (j) => j.statusReason,
  },
  { title: 'Node', wide: true, cell: (j) => j.node },
  { title: 'Began', cell: (j) => <Ago at={j.createdAt} /> },
  {
    title: 'Actions',
    cell: (j) =>
      severities[j.status] === 'BUSY' && (
        <Buttons>
          <Action label="Cancel" about={j.id} look="small" whole op={api.CancelVolumeJob} variables={{ id: j.id }} />
        </Buttons>
      ),
  },
];
