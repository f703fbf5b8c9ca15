import { Plus } from 'lucide-react';
import { type ChangeEvent, type FocusEvent, type ReactNode, useState } from 'react';
import { useConsole } from '../context';
import * as api from '../operations';
import { Opens } from '../parts/action';
import { Ask } from '../parts/dialog';
import { Advanced, Check, Input, Options, Select } from '../parts/resource';
import { href } from '../route';
import { expandAddress } from '../service/address';
import {
  type Draft,
  draftOf,
  fieldsOf,
  kindsOf,
  listOf,
  type lists,
  newDraft,
  registrationOf,
  type Service,
  updateOf,
  withInstance,
  withKind,
} from '../service/draft';
import { textSettings } from '../service/settings';
import { List } from '../settings/controls';
import { useDraft } from '../settings/edit';

export function RegisterButton({ look }: { look?: 'primary' }): ReactNode {
  return (
    <Opens
      label="Register a service"
      icon={Plus}
      look={look}
      sends={api.RegisterService.text}
      dialog={() => <RegisterDialog />}
    />
  );
}

// RegisterDialog registers a service. With `publishes`, it begins with a port of the node.
export function RegisterDialog({ instanceId, publishes }: { instanceId?: string; publishes?: boolean }): ReactNode {
  const { client, cluster } = useConsole();
  const [draft, setDraft] = useState(() => newDraft(instanceId, publishes));
  const form = { draft, setDraft };
  const instances = cluster.all('INSTANCE').filter((line) => !line.appId);
  const submit = async (): Promise<undefined> => {
    const input = registrationOf(expandAddress(draft));
    const { registerService } = await client.run(api.RegisterService, { input });
    location.assign(href('services', registerService?.service?.id));
  };
  return (
    <Ask
      title={publishes ? 'Forward a port' : 'Register a service'}
      submit={publishes ? 'Forward' : 'Register'}
      large
      onSubmit={submit}
    >
      {!publishes && <Kind {...form} />}
      <div className="fields service-fields">
        <Input
          label="Name"
          required
          autoFocus={publishes}
          hint="Services of one name form a group."
          {...bindText(form, 'name')}
        />
        {!instanceId && instances.length > 0 && (
          <Select
            label="It runs"
            {...bindText(form, 'instanceId')}
            onChange={(event) => setDraft(withInstance(draft, event.target.value))}
          >
            <option value="">Outside muster</option>
            <Options of={instances.map(({ id, name }) => [id, `In ${name} (${id})`])} />
          </Select>
        )}
        <Endpoint {...form} />
      </div>
      <Settings {...form} omit={publishes ? undefined : firstKind} />
    </Ask>
  );
}

export function EditServiceDialog({ of }: { of: Service }): ReactNode {
  const { client, say } = useConsole();
  const read = async (): Promise<Service | null | undefined> =>
    (await client.run(api.ServicePage, { id: of.id })).service;
  const form = useDraft({ of, read, fields: fieldsOf(of) }, draftOf, async (draft, present): Promise<undefined> => {
    await client.run(api.UpdateService, { input: updateOf(present, expandAddress(draft)) });
    say(`The settings of ${of.name} are saved.`);
  });
  return (
    <Ask title={`Edit ${of.name}`} submit="Save" large onSubmit={form.submit}>
      <div className="fields">
        <Endpoint {...form} />
      </div>
      <Settings {...form} />
    </Ask>
  );
}

interface Form {
  draft: Draft;
  setDraft: (draft: Draft) => void;
}

interface TextBinding {
  name: string;
  value: string;
  onChange: (event: ChangeEvent<HTMLInputElement | HTMLSelectElement | HTMLTextAreaElement>) => void;
}

type TextName = { [Name in keyof Draft]: Draft[Name] extends string ? Name : never }[keyof Draft];

const bindText = ({ draft, setDraft }: Form, name: TextName): TextBinding => ({
  name,
  value: draft[name],
  onChange: (event) => setDraft({ ...draft, [name]: event.target.value }),
});

const firstKind = 'checks.0.kind';

const kindHints: Record<string, string> = {
  HTTP: 'For a site or an API. muster requests a URL.',
  TCP: 'For a database, a mail server or any other port. muster opens a connection.',
  GRPC: 'muster calls the standard health service of gRPC.',
  TTL: 'For a cron job or a worker. The check fails if muster gets no report within the interval.',
  DNS: 'For a DNS server. muster asks it for a record.',
  PING: 'For a machine. muster sends it an ICMP echo.',
  HEALTHCHECK: 'muster runs a command in the instance. Exit code 0 passes.',
  EXEC: 'muster runs a command in the instance. Exit code 0 passes, 1 warns and 2 fails.',
  '': 'muster lists the service, but cannot tell whether it works.',
};

const addressHints: Record<string, string> = {
  HTTP: 'A URL, or a host with a port.',
  TTL: 'The machine on which the job runs.',
  DNS: 'The DNS server to ask.',
};

const portHints: Record<string, string> = {
  HTTP: 'A URL fills it in.',
  TTL: 'A job needs none.',
  DNS: 'If it is not 53.',
  PING: 'A ping needs none.',
};

const kindOf = ({ checks }: Draft): string => checks[0]?.cells.kind ?? '';

// Kind chooses the kind of the first check, on which the other fields depend.
function Kind({ draft, setDraft }: Form): ReactNode {
  return (
    <Select
      label="Kind of check"
      hint={kindHints[kindOf(draft)]}
      name={firstKind}
      autoFocus
      value={kindOf(draft)}
      onChange={(event) => setDraft(withKind(draft, event.target.value))}
    >
      <Options of={Object.entries({ ...kindsOf(draft), '': 'No check' })} />
    </Select>
  );
}

function Endpoint(form: Form): ReactNode {
  const { draft, setDraft } = form;
  const changeAddress = (event: ChangeEvent<HTMLInputElement>): void => {
    const changed = { ...draft, address: event.target.value };
    const isPasted = (event.nativeEvent as InputEvent).inputType === 'insertFromPaste';
    setDraft(isPasted ? expandAddress(changed) : changed);
  };
  const leaveAddress = (event: FocusEvent): void => {
    // A new row would move a button away from its click. Submitting expands the address too.
    if (!(event.relatedTarget instanceof HTMLButtonElement)) setDraft(expandAddress(draft));
  };
  return (
    <>
      {!draft.instanceId && (
        <Input
          label="Address"
          required={!draft.nodeId}
          placeholder={kindOf(draft) === 'HTTP' ? 'https://shop.example/' : undefined}
          hint={addressHints[kindOf(draft)] ?? 'An IP address or a host name.'}
          onBlur={leaveAddress}
          {...bindText(form, 'address')}
          onChange={changeAddress}
        />
      )}
      <Input
        label="Port"
        type="number"
        min={1}
        max={65535}
        hint={(!draft.instanceId && portHints[kindOf(draft)]) || 'Where the program listens.'}
        {...bindText(form, 'port')}
      />
    </>
  );
}

function ServiceList({ draft, setDraft, name, omit }: Form & { name: keyof typeof lists; omit?: string }): ReactNode {
  const onChange = (rows: Draft[typeof name]): void => setDraft({ ...draft, [name]: rows });
  return <List name={name} setting={listOf(name, draft)} rows={draft[name]} onChange={onChange} omit={omit} />;
}

function Settings({ omit, ...form }: Form & { omit?: string }): ReactNode {
  const { draft, setDraft } = form;
  const nodes = useConsole().cluster.all('NODE');
  const isExternal = !draft.instanceId;
  return (
    <>
      {!isExternal && <ServiceList {...form} name="ports" />}
      <ServiceList {...form} name="checks" omit={omit} />
      <ServiceList {...form} name="entries" />
      {isExternal && draft.entries.length === 0 && (
        <Check
          label="Publish it under its name, if it has an IP address and a port"
          checked={draft.hasDefaultEntry}
          onChange={(event) => setDraft({ ...draft, hasDefaultEntry: event.target.checked, isPublishingChosen: true })}
        />
      )}
      <ServiceList {...form} name="labels" />
      <Advanced>
        <div className="fields">
          {textSettings.map(([name, { label, placeholder, hint }]) => (
            <Input key={name} label={label} placeholder={placeholder} hint={hint} {...bindText(form, name)} />
          ))}
          {isExternal && nodes.length > 0 && (
            <Select label="Node" hint="It is listed there, and shares its maintenance." {...bindText(form, 'nodeId')}>
              <option value="">None</option>
              <Options of={nodes.map(({ id }) => id)} />
            </Select>
          )}
        </div>
        {!isExternal && (
          <Check
            label="Withdraw entries of an unreachable port"
            checked={draft.requireReachable}
            onChange={(event) => setDraft({ ...draft, requireReachable: event.target.checked })}
          />
        )}
      </Advanced>
    </>
  );
}
