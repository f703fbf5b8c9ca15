import { Lock, Play, Plus } from 'lucide-react';
import type { ReactNode } from 'react';
import { useConsole } from '../context';
import { some } from '../format';
import * as api from '../operations';
import { Action, Opens } from '../parts/action';
import { Card } from '../parts/card';
import { Confirm } from '../parts/confirm';
import { Ask, Field, textOf } from '../parts/dialog';
import { Trouble } from '../parts/page';
import { State } from '../parts/state';
import { Table } from '../parts/table';
import { Ago } from '../parts/time';
import { ofKinds, useQuery } from '../query';

interface Props {
  project: string;
}

const severities = { DEPLOYED: 'OK', PENDING: 'WARNING', UNUSED: 'IDLE', LOST: 'WARNING' } as const;

// Variables lists and edits the variables of muster project env.
export function Variables(props: Props): ReactNode {
  const loaded = useQuery(
    api.ProjectVariableList,
    { project: props.project },
    ofKinds('PROJECT_VARIABLE', 'PROJECT_VERSION'),
  );
  const all = loaded.data?.projectVariables;
  const isPending = all?.variables.some((v) => v.status === 'PENDING');
  const hasRemoved = all !== undefined && all !== null && all.removed.length > 0;
  return (
    <Card
      title="Environment variables on the server"
      icon={Lock}
      actions={
        <>
          {(isPending || hasRemoved) && (
            <Action
              label="Apply"
              about="the variables"
              icon={Play}
              look="small"
              whole
              op={api.ApplyProjectVariables}
              variables={{ project: props.project }}
              command={`muster project env set ${props.project} --apply`}
              asks
            />
          )}
          <Opens label="Set variables" icon={Plus} look="small" whole dialog={() => <SetDialog {...props} />} />
        </>
      }
    >
      <Trouble of={loaded} />
      <Table
        label="variables"
        rows={all?.variables}
        id={(v) => v.name}
        empty="None yet. They are encrypted, and serve every deployment, also from a clone without .env."
        columns={[
          { title: 'Name', cell: (v) => <code>{v.name}</code> },
          { title: 'State', cell: (v) => <State of={{ state: v.status, severity: severities[v.status] }} /> },
          {
            title: 'Changed',
            cell: (v) => <Ago at={v.updatedAt} />,
            note: (v) => v.updatedBy,
          },
          {
            title: 'Actions',
            cell: (v) => (
              <Opens
                label="Remove"
                about={v.name}
                look="small"
                whole
                dialog={() => <RemoveDialog {...props} name={v.name} />}
              />
            ),
          },
        ]}
      />
      {hasRemoved && <p className="muted">Removed, but still in the apps: {some(all.removed)}</p>}
      {all && all.pasted.length > 0 && (
        <p className="muted">Not encrypted, and only for the pasted file: {some(all.pasted)}</p>
      )}
    </Card>
  );
}

function SetDialog({ project }: Props): ReactNode {
  const { client, say } = useConsole();
  const submit = async (form: FormData): Promise<undefined> => {
    const input = { project, file: textOf(form, 'file') };
    const { changed } = (await client.run(api.SetProjectVariables, { input })).setProjectVariables!;
    say(changed.length > 0 ? `Stored ${some(changed)}. Apply or deploy to use them.` : 'Nothing has changed.');
  };
  return (
    <Ask title={`Set variables of ${project}`} submit="Save" onSubmit={submit}>
      <p>Values are never shown again. From the next deployment on, they win over local ones.</p>
      <Field label="Names and values" hint="As in .env. Single quotes keep a $, a # and line breaks.">
        <textarea
          name="file"
          rows={6}
          placeholder="NAME=value"
          required
          autoFocus
          spellCheck={false}
          autoComplete="off"
        />
      </Field>
    </Ask>
  );
}

function RemoveDialog({ project, name }: Props & { name: string }): ReactNode {
  const { client, say } = useConsole();
  const input = { project, remove: [name] };
  const submit = async (): Promise<undefined> => {
    await client.run(api.SetProjectVariables, { input });
    say(`Removed ${name}.`);
  };
  return (
    <Confirm
      title={`Remove ${name}?`}
      submit="Remove"
      mutation={api.SetProjectVariables.text}
      input={input}
      onSubmit={submit}
    />
  );
}
