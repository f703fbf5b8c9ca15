import { Plus } from 'lucide-react';
import { type ChangeEvent, type FocusEvent, type ReactNode, useState } from 'react';
import { useConsole } from '../context';
import * as api from '../operations';
import { Opens } from '../parts/action';
import { Ask, Field, useRequestId } from '../parts/dialog';
import { Advanced, Check, Input } from '../parts/resource';
import { href } from '../route';
import { expandAddress } from '../service/address';
import {
  type Draft,
  draftOf,
  listOf,
  type lists,
  newDraft,
  registrationOf,
  type Service,
  updateOf,
} from '../service/draft';
import { AddRow, Rows } from '../settings/controls';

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
  const requestId = useRequestId();
  const instances = cluster.all('INSTANCE').filter((line) => !line.appId);
  const submit = async (): Promise<undefined> => {
    const input = { ...registrationOf(expandAddress(draft)), requestId };
    const { registerService } = await client.run(api.RegisterService, { input });
    location.assign(href('services', registerService?.service?.id));
  };
  return (
    <Ask
      title={publishes ? 'Publish a port' : 'Register a service'}
      submit={publishes ? 'Publish' : 'Register'}
      large
      onSubmit={submit}
    >
      <div className="fields service-fields">
        <Input label="Name" required autoFocus hint="Services of one name form a group." {...bindText(form, 'name')} />
        {!instanceId && instances.length > 0 && (
          <Field label="It runs">
            <select {...bindText(form, 'instanceId')}>
              <option value="">Outside muster</option>
              {instances.map(({ id, name }) => (
                <option key={id} value={id}>
                  In {name} ({id})
                </option>
              ))}
            </select>
          </Field>
        )}
        <Endpoint {...form} />
      </div>
      <Settings {...form} />
    </Ask>
  );
}

export function EditServiceDialog({ of }: { of: Service }): ReactNode {
  const { client, say } = useConsole();
  const [draft, setDraft] = useState(() => draftOf(of));
  const submit = async (): Promise<undefined> => {
    await client.run(api.UpdateService, { input: updateOf(of, expandAddress(draft)) });
    say(`The settings of ${of.name} are saved.`);
  };
  return (
    <Ask title={`Edit ${of.name}`} submit="Save" large onSubmit={submit}>
      <div className="fields">
        <Endpoint draft={draft} setDraft={setDraft} />
      </div>
      <Settings draft={draft} setDraft={setDraft} />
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
  onChange: (event: ChangeEvent<HTMLInputElement | HTMLSelectElement>) => void;
}

type TextName = { [Name in keyof Draft]: Draft[Name] extends string ? Name : never }[keyof Draft];

const bindText = ({ draft, setDraft }: Form, name: TextName): TextBinding => ({
  name,
  value: draft[name],
  onChange: (event) => setDraft({ ...draft, [name]: event.target.value }),
});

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
          hint="An IP address, a host name or a URL."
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
        hint="Where the program listens."
        {...bindText(form, 'port')}
      />
    </>
  );
}

function List({ draft, setDraft, name }: Form & { name: keyof typeof lists }): ReactNode {
  const setting = listOf(name, draft);
  const list = {
    name,
    setting,
    rows: draft[name],
    onChange: (rows: Draft[typeof name]) => setDraft({ ...draft, [name]: rows }),
  };
  return (
    <section className="settings service-list">
      <div className="card-head">
        <div>
          <h3>{setting.label}</h3>
          {setting.hint && <small className="muted">{setting.hint}</small>}
        </div>
        <AddRow {...list} />
      </div>
      <Rows {...list} />
    </section>
  );
}

function Settings(form: Form): ReactNode {
  const { draft, setDraft } = form;
  const nodes = useConsole().cluster.all('NODE');
  const isExternal = !draft.instanceId;
  return (
    <>
      {!isExternal && <List {...form} name="ports" />}
      <List {...form} name="checks" />
      <List {...form} name="entries" />
      {isExternal && draft.entries.length === 0 && (
        <Check
          label="Publish it under its name, if it has an IP address and a port"
          checked={draft.hasDefaultEntry}
          onChange={(event) => setDraft({ ...draft, hasDefaultEntry: event.target.checked, isPublishingChosen: true })}
        />
      )}
      <Advanced>
        <div className="fields">
          <Input
            label="Healthy for"
            placeholder="0s"
            hint="Before its entries are published."
            {...bindText(form, 'stableFor')}
          />
          <Input
            label="Remove after"
            placeholder="Never"
            hint="When a check has failed this long, such as 10m."
            {...bindText(form, 'removeAfter')}
          />
          {isExternal && nodes.length > 0 && (
            <Field label="Node" hint="It is listed there, and shares its maintenance.">
              <select {...bindText(form, 'nodeId')}>
                <option value="">None</option>
                {nodes.map(({ id }) => (
                  <option key={id}>{id}</option>
                ))}
              </select>
            </Field>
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
