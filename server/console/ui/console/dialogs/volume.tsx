import { History } from 'lucide-react';
import { type ReactNode, useState } from 'react';
import { messageOf } from '../../session';
import { useConsole } from '../context';
import { bytes, moment, some } from '../format';
import * as api from '../operations';
import { Ask, Field, textOf } from '../parts/dialog';
import { Facts } from '../parts/page';
import { brief, Input } from '../parts/resource';
import { changeSetting } from '../parts/setting';
import { restore } from '../restore';

export type Volume = NonNullable<api.VolumesQuery['volumes']>['edges'][number]['node'];
export type Backups = NonNullable<api.VolumeRecordsQuery['volumeRecords']>['edges'][number]['node'];

// VolumeRow is a volume on a node, or one of which only backups are left.
export interface VolumeRow {
  name: string;
  volume?: Volume;
  record?: Backups;
}

// usersOf returns what a restore of a volume stops and starts again.
function usersOf(volume?: Volume): string[] {
  if (!volume) return [];
  return [...volume.apps, ...volume.instances.flatMap((i) => (i.rootVolume ? `instance ${i.name}` : []))];
}

// restoredWith returns the volumes that a restore may replace: those that apps or a persistent instance connect with
// one, and that have a backup of the same moment.
function restoredWith(rows: VolumeRow[], name: string, at?: string): Volume[] {
  const found = new Set(rows.filter((r) => r.name === name));
  const saved = rows.filter((r) => r.record?.backups.some((b) => b.at === at));
  for (const { volume } of found) {
    for (const other of saved)
      if (usersOf(other.volume).some((user) => usersOf(volume).includes(user))) found.add(other);
  }
  return [...found].flatMap((r) => r.volume ?? []);
}

export function RestoreDialog({ record: { name, backups }, rows }: { record: Backups; rows: VolumeRow[] }): ReactNode {
  const { client, say, show } = useConsole();
  const [id, setID] = useState((backups.find((b) => !b.former && !b.foreign) ?? backups[0]!).id);
  const backup = backups.find((b) => b.id === id)!;
  const volumes = restoredWith(rows, name, backup.at);
  const submit = async (form: FormData): Promise<undefined> => {
    await client.run(api.DataRestore, { input: { name, backup: id, as: textOf(form, 'as') } });
    say(`Restoring ${name}.`);
  };
  return (
    <Ask title={`Restore ${name}`} submit="Restore" onSubmit={submit}>
      <Field label="Backup">
        <select autoFocus value={id} onChange={(e) => setID(e.target.value)}>
          {backups.map((b) => (
            <option key={b.id} value={b.id}>
              {moment(b.at)}, {bytes(b.size)}
              {b.foreign ? ', by another server' : b.former && ', of a previous volume'}
            </option>
          ))}
        </select>
      </Field>
      <Input
        label="Name of the new volume"
        name="as"
        required
        defaultValue={volumes.length > 0 ? `${name}-restored` : name}
        hint={volumes.length > 0 ? `${name} stays as it is.` : undefined}
      />
      {volumes.length > 0 && (
        <p>
          <button type="button" onClick={() => show(<ReplaceDialog name={name} backup={backup} volumes={volumes} />)}>
            <History />
            Replace the present data instead
          </button>
        </p>
      )}
    </Ask>
  );
}

function ReplaceDialog({
  name,
  backup,
  volumes,
}: {
  name: string;
  backup: Backups['backups'][number];
  volumes: Volume[];
}): ReactNode {
  const { client, cluster, say } = useConsole();
  const [step, setStep] = useState('');
  const apps = [...new Set(volumes.flatMap(usersOf))];
  const submit = async (): Promise<undefined> => {
    const other = volumes
      .flatMap((v) => v.instances)
      .find((i) => !i.rootVolume && cluster.lines.INSTANCE.get(i.id)?.appId === '');
    if (other) throw new Error(`the instance ${other.name || other.id} uses the data: terminate it first`);
    // The dialog may have been closed by then, so a toast has the result.
    await restore(client, { name, backup: backup.id, stopApps: true }, setStep).then(
      () => say(`Restored ${name}.`),
      (cause: unknown) => say(messageOf(cause), true),
    );
  };
  return (
    <Ask
      title={`Replace the data of ${name}?`}
      submit={apps.length > 0 ? 'Stop apps and restore' : 'Restore'}
      leave={step ? 'Hide' : 'Cancel'}
      danger
      onSubmit={submit}
    >
      <Facts
        of={{
          'Data as of': moment(backup.at),
          Volumes: some(volumes.map((v) => v.name)),
          'Apps to stop meanwhile': apps.join(', '),
        }}
      />
      <p>
        The present data is kept under another name.
        {apps.length > 0 && ' The server starts the apps again, also if you close this tab.'}
      </p>
      <p role="status">
        <b>{step}</b>
      </p>
    </Ask>
  );
}

export function ScheduleDialog({ name, volume, record }: VolumeRow): ReactNode {
  const context = useConsole();
  const app = record?.app || (volume?.apps.includes(volume.owner) ? volume.owner : volume?.apps[0]);
  const submit = async (form: FormData): Promise<ReactNode> => {
    const every = textOf(form, 'every') || '0s';
    if (app) return changeSetting(context, app, { backupEvery: every }, 'Saved the schedule.');
    await context.client.run(api.DataSchedule, { name, every });
    context.say('Saved the schedule.');
  };
  return (
    <Ask title={`Schedule backups of ${name}`} submit="Save" onSubmit={submit}>
      {app && (
        <p>
          This is a setting of <bdi>{app}</bdi>, for all its volumes. If it has a Compose file, set it there too.
        </p>
      )}
      <Input
        label="Interval"
        name="every"
        autoFocus
        defaultValue={record && record.every !== '0s' ? brief(record.every) : '24h'}
        hint="Such as 1h or 24h. Leave it empty for no schedule."
      />
    </Ask>
  );
}

export function CreateVolumeDialog(): ReactNode {
  const { client } = useConsole();
  const submit = async (form: FormData): Promise<undefined> =>
    void (await client.run(api.DataCreate, { name: textOf(form, 'name') }));
  return (
    <Ask title="Create a volume" submit="Create" onSubmit={submit}>
      <Input label="Name" name="name" required autoFocus hint="It gets its node when an app first uses it." />
    </Ask>
  );
}
