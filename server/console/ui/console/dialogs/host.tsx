import { type ReactNode, useState } from 'react';
import { type Console, useConsole } from '../context';
import * as api from '../operations';
import type { NodeOf } from '../query';
import { Confirm } from '../parts/confirm';
import { Code } from '../parts/copy';
import { Ask, Field, textOf } from '../parts/dialog';
import { Advanced, download, pathOf, useAppOptions } from '../parts/resource';
import { changeSetting } from '../parts/setting';
import { warningsDialog } from '../parts/warnings';
import { Control } from '../settings/controls';
import { type Values, valuesOfHost } from '../settings/draft';
import { Controls, useEdit } from '../settings/edit';
import { hostInput } from '../settings/input';
import * as rows from '../settings/rows';
import { choice, flag, list, password, type Setting, text } from '../settings/setting';

export type Host = NodeOf<api.HostListQuery>;

// Edited is the domain of a dialog. A new one has no fields.
type Edited = Partial<Host> & { settingsVersion: string };

// subjectOf returns how a dialog gets a domain, which is undefined if it is new.
function subjectOf({ client }: Console, host?: Host): { of: Edited; read?: () => Promise<Edited | null | undefined> } {
  const read = host && (async () => (await client.run(api.HostFacts, { id: host.name + host.path })).host);
  return { of: { ...host, settingsVersion: 'none' }, read };
}

// ownerName returns the name of the app or the instance that has a domain.
export const ownerName = (host: Host): string => host.appName.replace(/^instance:/, '');

// changeHosts changes the domains of an instance if there is an id of one, and otherwise those of an app.
async function changeHosts(
  context: Console,
  { instanceId: id, appName }: { instanceId?: string | null; appName: string },
  change: Pick<api.UpdateInstanceInput, 'hosts' | 'removeHosts'>,
  done: string,
): Promise<ReactNode> {
  if (!id) return changeSetting(context, appName, change, done);
  // The first attempt may have changed the version, and updateInstance cannot recognise a repeated request.
  const isRepeated = context.client.isUnanswered(api.UpdateInstance, { input: { id, ...change } });
  const hosts = isRepeated ? change.hosts?.map((host) => ({ ...host, ifVersion: undefined })) : change.hosts;
  await context.client.run(api.UpdateInstance, { input: { id, ...change, hosts } });
  context.say(done);
  const { instance } = await context.client.run(api.InstanceWarnings, { id });
  return warningsDialog('The change', instance?.warnings);
}

const logins = list(
  'Logins',
  { user: text('User', '', { required: true, fixed: true }), password: password('Password', '', { required: true }) },
  { identity: 'user', add: 'Add a login', hint: 'Without a login, visitors need no password.' },
);

const fieldsOf = (host: Host | undefined, isOfInstance: boolean): Record<string, Setting> => ({
  ...rows.host,
  host: { ...rows.host.host, hint: 'A name that ends in .localhost or .internal needs no public DNS.' },
  ...(isOfInstance && {
    port: { ...rows.host.port, placeholder: '80' },
    protocol: { ...rows.host.protocol, label: 'The web server speaks' },
  }),
  logins,
  waive: flag(`Serve it without ${host?.withheld.join(', ')}`),
});

const valuesOf = (host: Edited): Values =>
  host.users ? { ...valuesOfHost(host as Host), logins: host.users.map((user) => ({ user })) } : {};

function inputOf({ logins, waive, ...changes }: Values, present: Edited): api.HostInput {
  // The server keeps the password of a user that comes without one.
  const lines = (logins as { user: string; password?: string }[] | undefined)?.map(({ user, password }) =>
    password ? `${user}:${password}` : user,
  );
  return {
    ...hostInput(present.name ? present.name + present.path : (changes.host as string), changes),
    logins: lines,
    waive: waive ? [...present.withheld!, ...present.waived!] : undefined,
    ifVersion: present.settingsVersion,
  };
}

interface HostDialogProps {
  host?: Host;
  project?: string;
  app?: string;
  instanceId?: string | null;
}

export function HostDialog({ host, project, app, instanceId: given }: HostDialogProps): ReactNode {
  const context = useConsole();
  const instances = project ? [] : context.cluster.all('INSTANCE').filter((i) => !i.appId);
  const owners = {
    ...useAppOptions(project),
    ...Object.fromEntries(instances.map((i) => [i.id, `Instance ${i.name}`])),
  };
  const [owner, setOwner] = useState(
    given ?? (app ? pathOf({ project: project ?? 'main', name: app }) : Object.keys(owners)[0]),
  );
  const instanceId = host ? host.instanceId : (given ?? instances.find((i) => i.id === owner)?.id);
  const fields = fieldsOf(host, Boolean(instanceId));
  const form = useEdit({ ...subjectOf(context, host), fields, valuesOf }, (changes, present) => {
    const ofNewHost = instanceId ? { port: 80 } : { pinned: true }; // or a Compose file that lacks it would remove it
    const input = { ...(!host && ofNewHost), ...inputOf(changes, present) };
    return changeHosts(context, host ?? { instanceId, appName: owner! }, { hosts: [input] }, `Saved ${input.host}.`);
  });
  if (!host && !owner)
    return (
      <Ask title="Add a domain">
        <p>A domain leads to an app or an instance. Create one first.</p>
      </Ask>
    );
  return (
    <Ask
      title={host ? `Edit ${host.name}${host.path}` : 'Add a domain'}
      submit={host ? 'Save' : 'Add'}
      onSubmit={form.submit}
    >
      {!host && <Controls form={form} names={['host']} autoFocus />}
      {!host && !given && (
        <Control
          name="app"
          setting={choice(instances.length > 0 ? 'App or instance' : 'App', owners)}
          value={owner!}
          onChange={setOwner}
        />
      )}
      <Controls form={form} names={['port', 'allowFrom', 'logins']} />
      <Advanced open={Boolean(host)}>
        <Controls form={form} names={['protocol', 'redirectTo', 'rateLimit', 'rateBurst', 'headers', 'redirects']} />
        {!instanceId && <Controls form={form} names={['forwardAuth', 'authHeaders', 'requestGrace', 'sticky']} />}
        <Controls form={form} names={['stripPath', 'allowHttp', 'noCompression', 'public']} />
        {host && host.withheld.length > 0 && <Controls form={form} names={['waive']} />}
      </Advanced>
    </Ask>
  );
}

export function RemoveHostDialog({ host }: { host: Host }): ReactNode {
  const context = useConsole();
  const name = host.name + host.path;
  const input = { removeHosts: [name] };
  return (
    <Confirm
      title={`Remove ${name}?`}
      submit="Remove"
      mutation={(host.instanceId ? api.UpdateInstance : api.DeployApp).text}
      input={input}
      onSubmit={() => changeHosts(context, host, input, `Removed ${name}.`)}
    />
  );
}

const consoleFields = {
  name: text('Domain', 'None', { hint: 'The console and the API are served under this name. Both still need a key.' }),
  allowFrom: rows.host.allowFrom,
};

export function ConsoleHostDialog({ host }: { host?: Host }): ReactNode {
  const context = useConsole();
  const subject = { ...subjectOf(context, host), fields: consoleFields };
  const form = useEdit(subject, async (changes, present): Promise<undefined> => {
    const input = { name: present.name ?? '', ...changes, ifVersion: present.settingsVersion };
    await context.client.run(api.HostSetConsole, { input });
    context.say(input.name ? `Saved ${input.name}.` : 'The console has no domain.');
  });
  return (
    <Ask title="Domain of the console" submit="Save" onSubmit={form.submit}>
      {host?.name === location.hostname && <p>You are using this name now. A change may lock this page out.</p>}
      <Controls form={form} names={['name']} autoFocus />
      <Controls form={form} names={['allowFrom']} />
    </Ask>
  );
}

export function CertificateDialog(): ReactNode {
  const { client, say } = useConsole();
  const submit = async (form: FormData): Promise<undefined> => {
    await client.run(api.CertificateAdd, { input: { chain: textOf(form, 'chain'), key: textOf(form, 'key') } });
    say('Stored the certificate.');
  };
  return (
    <Ask title="Upload a certificate" submit="Upload" onSubmit={submit}>
      <p>Each domain that it covers uses it. muster replaces it before it expires only if you order a replacement.</p>
      <Field label="Certificate" hint="As PEM, followed by its intermediates.">
        <textarea name="chain" rows={5} required autoFocus spellCheck={false} />
      </Field>
      <Field label="Private key" hint="As PEM, without a passphrase.">
        <textarea name="key" rows={5} required spellCheck={false} autoComplete="off" />
      </Field>
    </Ask>
  );
}

export function RootDialog({ root }: { root: string }): ReactNode {
  return (
    <Ask title="Root certificate" submit="Download" leave="Close" onSubmit={() => download('muster-root.crt', root)}>
      <p>Add it to your browser or system to trust the names that end in .localhost or .internal.</p>
      <Code text={root} what="the certificate" />
    </Ask>
  );
}
