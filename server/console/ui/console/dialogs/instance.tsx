import type { ReactNode } from 'react';
import { useCluster, useConsole } from '../context';
import { moment } from '../format';
import * as api from '../operations';
import { Confirm, Effects } from '../parts/confirm';
import { Ask, textOf } from '../parts/dialog';
import { Check, Input, Options, Select } from '../parts/resource';
import { Warnings, warningsDialog } from '../parts/warnings';
import { ofKinds, useQuery } from '../query';
import { href } from '../route';
import { Controls, useEdit } from '../settings/edit';
import { labelEdits } from '../settings/input';
import { choice, cores, flag, labels, number, text } from '../settings/setting';

type Instance = NonNullable<api.InstancePageQuery['instance']>;

export const restartPolicies: Record<api.RestartWhen, string> = {
  NEVER: 'Never',
  ON_FAILURE: 'On failure',
  ALWAYS: 'Always',
};

// UnknownMounts warns, before an instance starts or moves, that a restored server could not verify its mounts.
function UnknownMounts({ of }: { of: Instance }): ReactNode {
  return <Warnings warnings={of.warnings.filter(({ code }) => code === 'MOUNTS_UNKNOWN')} brief />;
}

const instanceFields = {
  cpuLimit: cores('CPU cores', '', { required: true }),
  memLimitMb: number('Memory in MiB', '', { required: true }),
  restart: choice('Restart policy', restartPolicies),
  stopGrace: text('Stop grace', 'The default', { hint: 'The time until it is killed, such as 5m.' }),
  protected: flag('Protect it from termination'),
  nesting: flag('Let it run Docker, from its next start on'),
  labels: labels('Labels', 'Filters and selectors find the instance by them.'),
};

export function InstanceSettings({ of }: { of: Instance }): ReactNode {
  const { client, say } = useConsole();
  const { id } = of;
  const form = useEdit(
    {
      of,
      read: async () => (await client.run(api.InstancePage, { id })).instance,
      fields: { ...instanceFields, stopGrace: { ...instanceFields.stopGrace, required: Boolean(of.stopGrace) } },
      valuesOf: (instance) => ({ ...instance, ...instance.nextSize }),
    },
    async ({ labels, ...changes }, present): Promise<undefined> => {
      const { set, remove } = labelEdits(present.labels, labels as Instance['labels'] | undefined);
      const input = { ...changes, setLabels: set, removeLabels: remove, id, ifVersion: present.settingsVersion };
      await client.run(api.UpdateInstance, { input });
      say(`The settings of ${of.name} are saved.`);
    },
  );
  const canNest = of.rootVolume && of.userNamespace && of.command.length === 0;
  return (
    <Ask title={`Settings of ${of.name}`} submit="Save" onSubmit={form.submit}>
      {of.ephemeral ? (
        <Controls form={form} names={['stopGrace']} autoFocus />
      ) : (
        <>
          <p>A new size applies at the next start.</p>
          <Controls form={form} names={['cpuLimit', 'memLimitMb', 'restart', 'stopGrace', 'protected']} autoFocus />
        </>
      )}
      {canNest && <Controls form={form} names={['nesting']} />}
      <Controls form={form} names={['labels']} />
    </Ask>
  );
}

export function MoveDialog({ of }: { of: Instance }): ReactNode {
  const { client, say } = useConsole();
  const cluster = useCluster();
  const others = cluster.all('NODE').filter((n) => n.id !== cluster.lines.INSTANCE.get(of.id)?.nodeId);
  const submit = async (form: FormData): Promise<ReactNode> => {
    const { moveInstance } = await client.run(api.MoveInstance, { input: { id: of.id, to: textOf(form, 'to') } });
    say(`Moving ${of.name}.`);
    return warningsDialog(`Moving ${of.name}`, moveInstance?.move?.warnings);
  };
  return (
    <Ask title={`Move ${of.name}`} submit="Move" onSubmit={submit}>
      <Effects mutation={api.MoveInstance.text} input={{ id: of.id }} />
      <UnknownMounts of={of} />
      <Select
        label="New node"
        hint={others.length === 0 ? 'Add a node first.' : undefined}
        name="to"
        required
        autoFocus
      >
        <Options of={others.map((n) => [n.id, n.name])} />
      </Select>
    </Ask>
  );
}

export function CloneDialog({ of }: { of: Instance }): ReactNode {
  const { client, say } = useConsole();
  const submit = async (form: FormData): Promise<undefined> => {
    const [name, key] = [textOf(form, 'name'), textOf(form, 'key')];
    const { cloneInstance } = await client.run(api.CloneInstance, {
      input: { id: of.id, name, sshKeys: key ? [key] : [] },
    });
    say(`Cloning ${of.name} as ${name}.`);
    location.assign(href('instances', cloneInstance!.instance!.id));
  };
  return (
    <Ask title={`Clone ${of.name}`} submit="Clone" onSubmit={submit}>
      <p>
        The clone gets its present files and its settings, but no services, ports or domains. It stays stopped if the
        original has shared volumes or bind mounts.
      </p>
      <Input label="Name" name="name" required autoFocus />
      <Input
        label="Public ssh key"
        name="key"
        hint="Replaces the keys in its root volume. Passwords stay."
        placeholder="the original's keys"
      />
    </Ask>
  );
}

export function RestoreInstanceDialog({ of }: { of: Instance }): ReactNode {
  const { client, say } = useConsole();
  const record = useQuery(api.RootBackups, { name: of.rootVolume }, ofKinds('VOLUME')).data?.volumeRecord;
  const backups = record?.backups.filter((b) => !b.former && !b.foreign) ?? [];
  const submit = async (form: FormData): Promise<ReactNode> => {
    const { restoreInstance } = await client.run(api.RestoreInstance, {
      input: { id: of.id, backup: textOf(form, 'backup') },
    });
    say(`Restoring ${of.name}.`);
    return warningsDialog(`Restoring ${of.name}`, restoreInstance?.warnings);
  };
  return (
    <Confirm
      title={`Restore ${of.name}`}
      submit="Restore"
      mutation={api.RestoreInstance.text}
      input={{ id: of.id }}
      onSubmit={submit}
    >
      <UnknownMounts of={of} />
      <Select
        label="Backup"
        hint={backups.length === 0 ? 'It has no backup yet.' : undefined}
        name="backup"
        required
        autoFocus
      >
        <Options of={backups.map((b) => [b.id, moment(b.at)])} />
      </Select>
    </Confirm>
  );
}

export const hasEnded = (i: Instance): boolean => i.status === 'STOPPED' || i.status === 'FAILED';

export function MountsDialog({ of }: { of: Instance }): ReactNode {
  const { client, say } = useConsole();
  const title = `Volumes of ${of.name}`;
  const submit = async (form: FormData): Promise<undefined> => {
    const mount = { name: textOf(form, 'volume'), path: textOf(form, 'path'), readOnly: form.has('readOnly') };
    const volumes = mount.name || mount.path ? [mount] : [];
    const removeVolumes = of.volumes.map((v) => v.path).filter((path) => form.has(path));
    await client.run(api.UpdateInstance, { input: { id: of.id, volumes, removeVolumes } });
    say(`The volumes of ${of.name} are saved.`);
  };
  if (!hasEnded(of)) {
    return (
      <Ask title={title}>
        <p>To attach or detach a volume, stop the instance first.</p>
      </Ask>
    );
  }
  return (
    <Ask title={title} submit="Save" onSubmit={submit}>
      <p>A new volume is created at the next start. Detaching deletes nothing.</p>
      <div className="fields">
        <Input label="Volume to attach" name="volume" autoFocus />
        <Input label="Path in the instance" name="path" placeholder="/srv" />
      </div>
      <Check label="Attach it read-only" name="readOnly" />
      {of.volumes
        .filter((v) => v.path !== '/')
        .map((v) => (
          <Check key={v.path} label={`Detach ${v.name || v.hostPath} from ${v.path}`} name={v.path} />
        ))}
    </Ask>
  );
}
