import { History } from 'lucide-react';
import { type ReactNode, useState } from 'react';
import { messageOf } from '../../session';
import { useConsole } from '../context';
import { bytes, moment } from '../format';
import * as api from '../operations';
import type { NodeOf } from '../query';
import { Confirm } from '../parts/confirm';
import { Ask, textOf } from '../parts/dialog';
import { Facts } from '../parts/page';
import { appPathsOf, brief, Input, Select } from '../parts/resource';
import { changeSetting } from '../parts/setting';
import { awaitRestore } from '../restore';

export type Volume = NodeOf<api.VolumesQuery>;
export type Backups = NodeOf<api.VolumeRecordsQuery>;

// VolumeRow is a volume on a node, or one of which only backups are left.
export interface VolumeRow {
  name: string;
  volume?: Volume;
  record?: Backups;
}

export function RestoreDialog({ record: { name, backups }, exists }: { record: Backups; exists: boolean }): ReactNode {
  const { client, say, show } = useConsole();
  const [id, setID] = useState((backups.find((b) => !b.former && !b.foreign) ?? backups[0]!).id);
  const backup = backups.find((b) => b.id === id)!;
  const submit = async (form: FormData): Promise<undefined> => {
    await client.run(api.DataRestore, { input: { name, backup: id, as: textOf(form, 'as'), ifNew: true } });
    say(`Restoring ${name}.`);
  };
  return (
    <Ask title={`Restore ${name}`} submit="Restore" onSubmit={submit}>
      <Select label="Backup" autoFocus value={id} onChange={(e) => setID(e.target.value)}>
        {backups.map((b) => (
          <option key={b.id} value={b.id}>
            {moment(b.at)}, {bytes(b.size)}
            {b.foreign ? ', by another server' : b.former && ', of a previous volume'}
          </option>
        ))}
      </Select>
      <Input
        label="Name of the new volume"
        name="as"
        required
        defaultValue={exists ? `${name}-restored` : name}
        hint={exists ? `${name} stays as it is.` : undefined}
      />
      {exists && (
        <p>
          <button type="button" onClick={() => show(<ReplaceDialog name={name} backup={backup} />)}>
            <History />
            Replace the present data instead
          </button>
        </p>
      )}
    </Ask>
  );
}

function ReplaceDialog({ name, backup }: { name: string; backup: Backups['backups'][number] }): ReactNode {
  const { client, say } = useConsole();
  const input = { name, backup: backup.id, stopApps: true };
  const submit = async (): Promise<undefined> => {
    const { id } = (await client.run(api.DataRestore, { input })).restoreVolume!.job!;
    say(`Restoring ${name}.`);
    void awaitRestore(client, id).then(
      () => say(`The data of ${name} is in place. Whatever was stopped for the restore is starting again.`),
      (cause: unknown) => say(messageOf(cause), true),
    );
  };
  return (
    <Confirm
      title={`Replace the data of ${name}?`}
      submit="Replace"
      mutation={api.DataRestore.text}
      input={input}
      onSubmit={submit}
    >
      <Facts of={{ 'Data as of': moment(backup.at) }} />
    </Confirm>
  );
}

export function ScheduleDialog({ name, volume, record }: VolumeRow): ReactNode {
  const context = useConsole();
  const users = appPathsOf(volume);
  const app = record?.app || (users.find((path) => path === volume?.owner) ?? users[0]);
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
