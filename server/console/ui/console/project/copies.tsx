import { Copy, Plus, Trash2 } from 'lucide-react';
import { type ReactNode, useState } from 'react';
import { useConsole } from '../context';
import { bytes, sentence, some } from '../format';
import * as api from '../operations';
import { Opens } from '../parts/action';
import { Card } from '../parts/card';
import { Code } from '../parts/copy';
import { Confirm } from '../parts/confirm';
import { Ask, textOf } from '../parts/dialog';
import { Facts } from '../parts/page';
import { Advanced, Buttons, Check, Input, None, Select, Subject } from '../parts/resource';
import { Name, State } from '../parts/state';
import { Table } from '../parts/table';
import { Ago, Time } from '../parts/time';
import { Warnings } from '../parts/warnings';
import { href } from '../route';
import type { Project } from './project';

type Props = { copy: api.CopyFactsFragment };
type Plan = NonNullable<api.PlanProjectCopyQuery['planProjectCopy']>;

const purposes = { REQUESTED: '', REHEARSAL: 'For a rehearsal', TEST_RESTORE: 'For a test restore' };

export function Copies({
  project: { name, copies, versions },
  volumes,
}: {
  project: Project;
  volumes: string[];
}): ReactNode {
  return (
    <Card
      title="Copies"
      icon={Copy}
      hint="A copy runs the project on one of its backups, and connects to nothing outside of itself."
      actions={
        versions.length > 0 && (
          <Opens
            label="Make a copy"
            icon={Plus}
            whole
            sends={api.CopyProject.text}
            dialog={() => <CopyDialog name={name} volumes={volumes} />}
          />
        )
      }
    >
      <Table
        label="copies"
        rows={copies}
        id={(c) => c.name}
        empty="It has no copies."
        columns={[
          {
            title: 'Copy',
            cell: (c) => <Subject icon={Copy} name={<Name kind="PROJECT" id={c.name} />} note={purposes[c.purpose]} />,
          },
          {
            title: 'State',
            long: true,
            cell: (c) => <State of={{ state: c.status, severity: c.severity }} />,
            note: (c) => sentence(c.statusReason),
          },
          { title: 'Of version', wide: true, cell: (c) => c.version },
          { title: 'Data from', cell: (c) => (c.dataAt ? <Time at={c.dataAt} /> : <None />) },
          { title: 'Expires', cell: (c) => <Ago at={c.expiresAt} /> },
          {
            title: 'Actions',
            cell: (c) => (
              <Buttons>
                <RemoveCopy copy={c} look="small" />
              </Buttons>
            ),
          },
        ]}
      />
    </Card>
  );
}

export function RemoveCopy({ copy: { name, copyOf, purpose, status }, look }: Props & { look?: 'small' }): ReactNode {
  const { client, say } = useConsole();
  if (purpose !== 'REQUESTED' || status === 'REMOVING') return null;
  const remove = async (): Promise<undefined> => {
    await client.run(api.RemoveProject, { input: { name } });
    say(`Remove ${name}: accepted.`);
    location.assign(href('projects', copyOf, { tab: 'copies' }));
  };
  const dialog = (): ReactNode => (
    <Confirm
      title={`Remove the copy ${name}?`}
      submit="Remove"
      mutation={api.RemoveProject.text}
      input={{ name }}
      onSubmit={remove}
    />
  );
  return <Opens label="Remove" about={name} icon={Trash2} look={look} whole dialog={dialog} />;
}

// CopyNotice keeps a copy from being taken for its original.
export function CopyNotice({ copy, app }: Props & { app?: string }): ReactNode {
  return (
    <Card
      icon={Copy}
      title={
        <span>
          Isolated copy of <Name kind="PROJECT" id={copy.copyOf} />
        </span>
      }
      hint={
        <>
          It began with version {copy.version}
          {copy.dataAt && (
            <>
              {' '}
              and the data of <Time at={copy.dataAt} />
            </>
          )}
          , and is removed with its data <Ago at={copy.expiresAt} />. <bdi>{sentence(copy.statusReason)}</bdi>
        </>
      }
      actions={
        copy.purpose === 'REHEARSAL' && (
          <a className="button" href={href('projects', copy.copyOf, { rehearsal: copy.owner })}>
            See the rehearsal
          </a>
        )
      }
    >
      {app && (
        <>
          <p>To reach it, add a domain with a login, or forward its port:</p>
          <Code text={`muster forward ${copy.name}/${app}`} />
        </>
      )}
    </Card>
  );
}

// VolumeChoices gives a form the field `without`.
export function VolumeChoices({ names }: { names: string[] }): ReactNode {
  return names.map((name) => <Check key={name} label={`Leave ${name} empty`} name="without" value={name} />);
}

function CopyDialog({ name, volumes }: { name: string; volumes: string[] }): ReactNode {
  const { client } = useConsole();
  const [planned, setPlanned] = useState<{ input: string; plan: Plan }>();
  const submit = async (form: FormData): Promise<false | undefined> => {
    const at = textOf(form, 'at');
    const input = {
      name,
      as: textOf(form, 'as').toLowerCase(),
      at: at ? new Date(at).toISOString() : undefined,
      lifetime: textOf(form, 'lifetime'),
      without: form.getAll('without') as string[],
    };
    if (planned?.input !== JSON.stringify(input)) {
      const plan = (await client.run(api.PlanProjectCopy, { input })).planProjectCopy;
      setPlanned(plan ? { input: JSON.stringify(input), plan } : undefined);
      return false;
    }
    await client.run(api.CopyProject, { input });
    location.assign(href('projects', input.as));
    return undefined;
  };
  return (
    <Ask title={`Copy ${name}`} submit={planned ? 'Make the copy' : 'Show the plan'} onSubmit={submit}>
      <div onChange={() => setPlanned(undefined)}>
        <div className="fields">
          <Input
            label="Name of the copy"
            name="as"
            required
            autoFocus
            autoCapitalize="off"
            defaultValue={`${name}-copy`}
          />
          <Select label="Remove it after" name="lifetime" defaultValue="24h">
            <option value="1h">1 hour</option>
            <option value="24h">1 day</option>
            <option value="168h">7 days</option>
            <option value="720h">30 days</option>
          </Select>
        </div>
        {volumes.length > 0 && (
          <Advanced>
            <Input
              label="Data from"
              name="at"
              type="datetime-local"
              hint="The last backup up to this time. By default the newest."
            />
            <VolumeChoices names={volumes} />
          </Advanced>
        )}
      </div>
      {planned && <CopyPlan plan={planned.plan} />}
    </Ask>
  );
}

function CopyPlan({ plan: { copy, apps, dropped, warnings } }: { plan: Plan }): ReactNode {
  return (
    <>
      <Warnings warnings={warnings} brief />
      <Facts
        of={{
          Version: copy.version,
          'Data from': copy.dataAt && <Time at={copy.dataAt} />,
          Apps: some(apps),
          Volumes: copy.volumes.map((v) => `${v.from} (${v.backup ? bytes(v.size) : 'empty'})`).join(', '),
          'Left out': dropped.join('; '),
        }}
      />
    </>
  );
}
