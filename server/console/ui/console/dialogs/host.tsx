import { type ReactNode, useState } from 'react';
import { type Console, useConsole } from '../context';
import { some } from '../format';
import * as api from '../operations';
import { Code } from '../parts/copy';
import { Ask, Field, numberOf, textOf } from '../parts/dialog';
import { Advanced, AppOptions, Check, download, Input, linesOf, pathOf, wordsOf } from '../parts/resource';
import { changeSetting } from '../parts/setting';
import { warningsDialog } from '../parts/warnings';

export type Host = NonNullable<api.HostListQuery['hosts']>['edges'][number]['node'];

// readHost returns the settings of a form that differ from those it began with. The server keeps the others.
function readHost(form: FormData, before?: Host): api.HostInput {
  const changed = <T,>(now: T, was: T): T | undefined => (String(now) === String(was) ? undefined : now);
  return {
    host: before ? before.name + before.path : textOf(form, 'host'),
    port: changed(numberOf(form, 'port') ?? 0, before?.port ?? 0),
    protocol: changed(textOf(form, 'protocol') as api.HostProtocol, before?.protocol ?? 'HTTP'),
    redirectTo: changed(textOf(form, 'redirect'), before?.redirectTo ?? ''),
    allowFrom: changed(wordsOf(form, 'from'), before?.allowFrom ?? []),
    stripPath: changed(form.has('strip'), before?.stripPath ?? false),
    allowHttp: changed(form.has('http'), before?.allowHttp ?? false),
    logins: form.has('open') ? [] : changed(linesOf(form, 'logins'), []),
    forwardAuth: changed(textOf(form, 'auth'), before?.forwardAuth ?? ''),
    authHeaders: changed(wordsOf(form, 'identity'), before?.authHeaders ?? []),
    rateLimit: changed(textOf(form, 'rate'), before?.rateLimit ?? ''),
    rateBurst: changed(numberOf(form, 'burst') ?? 0, before?.rateBurst ?? 0),
    headers: changed(linesOf(form, 'headers'), before?.headers ?? []),
    redirects: changed(linesOf(form, 'redirects'), before?.redirects ?? []),
    sticky: changed(form.has('sticky'), before?.sticky ?? false),
    noCompression: changed(form.has('uncompressed'), before?.noCompression ?? false),
    requestGrace: changed(textOf(form, 'grace') || '0s', before?.requestGrace ?? '0s'),
    waive: before && form.has('waive') ? [...before.withheld, ...before.waived] : undefined,
    pinned: before ? undefined : true, // a Compose file that lacks the host would remove it
  };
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
  await context.client.run(api.UpdateInstance, { input: { id, ...change } });
  context.say(done);
  const { instance } = await context.client.run(api.InstanceWarnings, { id });
  return warningsDialog('The change', instance?.warnings);
}

const Networks = ({ host }: { host?: Host }): ReactNode => (
  <Input
    label="Allowed addresses"
    name="from"
    defaultValue={host?.allowFrom.join(', ')}
    placeholder="All"
    hint="Addresses or networks, such as 192.0.2.0/24."
  />
);

const AppRules = ({ host }: { host?: Host }): ReactNode => (
  <>
    <Check label="Keep each client with one replica" name="sticky" defaultChecked={host?.sticky} />
    <Input
      label="Time for open requests"
      name="grace"
      defaultValue={host?.requestGrace === '0s' ? '' : host?.requestGrace}
      placeholder="1m"
      hint="An old replica waits this long for uploads."
    />
    <div className="fields">
      <Input
        label="Forward authentication"
        name="auth"
        defaultValue={host?.forwardAuth}
        placeholder="None"
        hint="Such as http://auth:9091/check."
      />
      <Input
        label="Identity headers"
        name="identity"
        defaultValue={host?.authHeaders.join(', ')}
        placeholder="None"
        hint="Copied from its answer, such as Remote-User."
      />
    </div>
  </>
);

const Rules = ({ host }: { host?: Host }): ReactNode => (
  <>
    <div className="fields">
      <Input
        label="Rate limit"
        name="rate"
        defaultValue={host?.rateLimit}
        placeholder="No limit"
        hint="For each client, such as 100/1m."
      />
      <Input
        label="Requests at once"
        name="burst"
        type="number"
        min={1}
        defaultValue={host?.rateBurst || ''}
        placeholder="Those of one period"
      />
    </div>
    <Field label="Response headers" hint="One NAME: VALUE a line.">
      <textarea name="headers" rows={2} spellCheck={false} defaultValue={host?.headers.join('\n')} />
    </Field>
    <Field
      label="Redirects by pattern"
      hint="One PATTERN TARGET a line. The pattern is a regular expression for the URL."
    >
      <textarea name="redirects" rows={2} spellCheck={false} defaultValue={host?.redirects.join('\n')} />
    </Field>
    {host && host.withheld.length > 0 && <Check label={`Serve it without ${host.withheld.join(', ')}`} name="waive" />}
  </>
);

interface HostDialogProps {
  host?: Host;
  project?: string;
  app?: string;
  instanceId?: string | null;
}

export function HostDialog({ host, project, app, instanceId: given }: HostDialogProps): ReactNode {
  const context = useConsole();
  const hasApps = context.cluster.all('APP').length > 0;
  const instances = project ? [] : context.cluster.all('INSTANCE').filter((i) => !i.appId);
  const [chosen, choose] = useState(hasApps ? undefined : instances[0]?.id);
  const instanceId = host ? host.instanceId : (given ?? chosen);
  const users = host?.users ?? [];
  const submit = (form: FormData): Promise<ReactNode> => {
    const input = readHost(form, host);
    if (instanceId) input.pinned = undefined;
    if (form.has('public')) {
      input.logins ??= [];
      input.allowFrom ??= [];
    }
    return changeHosts(
      context,
      host ?? { instanceId, appName: textOf(form, 'app') },
      { hosts: [input] },
      `Saved ${input.host}.`,
    );
  };
  if (!instanceId && !hasApps)
    return (
      <Ask title="Add a domain">
        <p>A domain leads to an app or an instance. Create one first.</p>
      </Ask>
    );
  return (
    <Ask
      title={host ? `Edit ${host.name}${host.path}` : 'Add a domain'}
      submit={host ? 'Save' : 'Add'}
      onSubmit={submit}
    >
      {!host && (
        <Input
          label="Domain"
          name="host"
          required
          autoFocus
          placeholder="shop.example.com"
          hint="It may have a path. A name that ends in .localhost or .internal needs no public DNS."
        />
      )}
      <div className="fields">
        {!host && !given && (
          <Field label={instances.length > 0 ? 'App or instance' : 'App'}>
            <select
              name="app"
              onChange={(e) => choose(instances.find((i) => i.id === e.target.value)?.id)}
              defaultValue={app && pathOf({ project: project ?? 'main', name: app })}
            >
              <AppOptions project={project} />
              {instances.map((i) => (
                <option key={i.id} value={i.id}>
                  Instance {i.name}
                </option>
              ))}
            </select>
          </Field>
        )}
        <Input
          label="Port"
          name="port"
          type="number"
          min={1}
          max={65535}
          defaultValue={host?.port || (instanceId ? 80 : '')}
          placeholder={instanceId ? undefined : 'That of the app'}
        />
      </div>
      <Advanced open={Boolean(host)}>
        <div className="fields">
          <Field label={`Protocol of the ${instanceId ? 'web server' : 'app'}`}>
            <select name="protocol" defaultValue={host?.protocol}>
              <option>HTTP</option>
              <option value="H2C">HTTP/2 without TLS</option>
              <option>HTTPS</option>
            </select>
          </Field>
          <Input label="Redirect to" name="redirect" defaultValue={host?.redirectTo} placeholder="No redirect" />
        </div>
        <Networks host={host} />
        <Field
          label="Logins"
          hint={`One USER:PASSWORD a line.${users.length > 0 ? ` Leave it empty to keep ${some(users)}.` : ''}`}
        >
          <textarea name="logins" rows={2} spellCheck={false} />
        </Field>
        {users.length > 0 && <Check label="Remove all logins" name="open" />}
        {instanceId && !host && <Check label="Public, even if another domain restricts these pages" name="public" />}
        <Check label="Remove the path from requests" name="strip" defaultChecked={host?.stripPath} />
        <Check label="Also serve plain HTTP" name="http" defaultChecked={host?.allowHttp} />
        <Check label="Do not compress responses" name="uncompressed" defaultChecked={host?.noCompression} />
        {!instanceId && <AppRules host={host} />}
        <Rules host={host} />
      </Advanced>
    </Ask>
  );
}

export function RemoveHostDialog({ host }: { host: Host }): ReactNode {
  const context = useConsole();
  const name = host.name + host.path;
  return (
    <Ask
      title={`Remove ${name}?`}
      submit="Remove"
      danger
      onSubmit={() => changeHosts(context, host, { removeHosts: [name] }, `Removed ${name}.`)}
    >
      <p>
        Requests for this name no longer reach <bdi>{ownerName(host)}</bdi>.
      </p>
    </Ask>
  );
}

export function ConsoleHostDialog({ host }: { host?: Host }): ReactNode {
  const { client, say } = useConsole();
  const submit = async (form: FormData): Promise<undefined> => {
    const name = textOf(form, 'host');
    await client.run(api.HostSetConsole, { input: { name, allowFrom: name ? wordsOf(form, 'from') : undefined } });
    say(name ? `Saved ${name}.` : 'The console has no domain.');
  };
  return (
    <Ask title="Domain of the console" submit="Save" onSubmit={submit}>
      {host?.name === location.hostname && <p>You are using this name now. A change may lock this page out.</p>}
      <Input
        label="Domain"
        name="host"
        autoFocus
        defaultValue={host?.name}
        placeholder="None"
        hint="The console and the API are served under this name. Both still need a key."
      />
      <Networks host={host} />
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
