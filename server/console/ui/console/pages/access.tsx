import { Plus } from 'lucide-react';
import { type ReactNode, useState } from 'react';
import { useConsole, useMay } from '../context';
import { span } from '../format';
import { projectOf } from '../line';
import * as api from '../operations';
import { Action, Opens, WhoCan } from '../parts/action';
import { Confirm } from '../parts/confirm';
import { Code } from '../parts/copy';
import { Ask, Field, numberOf, textOf } from '../parts/dialog';
import { Page, Trouble } from '../parts/page';
import { Input, Options, Select } from '../parts/resource';
import { Sections } from '../parts/sections';
import { State } from '../parts/state';
import { type Column, Table } from '../parts/table';
import { Ago } from '../parts/time';
import { type NodeOf, type Concerns, useList, useQuery } from '../query';
import { AddNode } from './nodes';

type Key = NodeOf<api.KeysQuery>;

const concerns: Concerns = (update) => update.accessChanged;

export function AccessPage(): ReactNode {
  const { at } = useConsole();
  const may = useMay('ADMIN');
  return (
    <Page
      title="Access"
      below="The keys and sessions that may use this cluster."
      source={{ op: api.Keys, command: 'muster key list' }}
      actions={<Opens label="Create a key" icon={Plus} role="ADMIN" look="primary" dialog={() => <CreateDialog />} />}
    >
      <WhoCan role="ADMIN" what="see and change keys, tokens and sessions" />
      {may && at && (
        <p className="empty">
          Keys, tokens and sessions are not part of the past. The audit log in Changes has what happened to them.
        </p>
      )}
      {may && !at && <Lists />}
    </Page>
  );
}

function Lists(): ReactNode {
  const pages = useList(api.Keys, {}, { concerns, pages: 20 });
  const keys = pages.data;
  if (!keys) return <Trouble of={pages} />;
  const table = (label: string, columns: Column<Key>[], keep: (key: Key) => boolean): ReactNode => (
    <Table
      label={label}
      columns={columns}
      rows={keys.filter(keep)}
      id={(k) => k.id}
      more={pages.more}
      empty={`There are no ${label}.`}
    />
  );
  return (
    <Sections
      label="Kind"
      parts={{
        Keys: table('keys', keyColumns, (k) => !k.parent && k.role !== 'NODE'),
        Sessions: table('sessions', sessionColumns, (k) => k.parent !== '' && k.status === 'ACTIVE'),
        Tokens: <Tokens />,
        Nodes: table('keys of nodes', keyColumns, (k) => k.role === 'NODE'),
      }}
    />
  );
}

const hour = 3_600_000;

// LastUse shows no minutes, because the server records the use of a key only to the hour.
function LastUse({ at }: { at?: string | null }): ReactNode {
  const { present } = useConsole();
  if (!at) return 'never';
  const age = present.now() - Date.parse(at);
  if (age < hour) return 'within the last hour';
  return `about ${age < 2 * hour ? '1 h' : span(age)} ago`;
}

const role: Column<Key> = {
  title: 'Role',
  cell: (k) => [k.role, k.scope.project || k.scope.nodes.join(', ')].filter(Boolean).join(' for '),
};
const used: Column<Key> = { title: 'Last used', cell: (k) => <LastUse at={k.lastUsedAt} /> };
const expires: Column<Key> = { title: 'Expires', cell: (k) => <Ago at={k.expiresAt} /> };

const keyColumns: Column<Key>[] = [
  { title: 'Name', cell: (k) => <bdi className="name">{k.name}</bdi>, note: (k) => k.id },
  role,
  { title: 'State', cell: (k) => <State of={{ state: k.status, severity: k.status === 'ACTIVE' ? 'OK' : 'IDLE' }} /> },
  used,
  expires,
  {
    title: 'Actions',
    cell: (k) =>
      k.status === 'ACTIVE' && (
        <div className="row">
          {['DEPLOYER', 'NODE'].includes(k.role) && (
            <Opens
              label="Grants"
              about={`of ${k.name}`}
              role="ADMIN"
              look="small"
              dialog={() => <GrantsDialog of={k} />}
            />
          )}
          {k.role !== 'NODE' && (
            <Opens label="Rotate" about={k.name} role="ADMIN" look="small" dialog={() => <RotateDialog of={k} />} />
          )}
          <Action
            label="Revoke"
            about={k.name}
            look="small"
            op={api.RevokeAccessKey}
            variables={{ id: k.id }}
            command={`muster key revoke ${k.id}`}
            asks
          />
        </div>
      ),
  },
];

const sessionColumns: Column<Key>[] = [
  { title: 'Signed in as', cell: (k) => <bdi className="name">{k.createdBy}</bdi>, note: (k) => k.id },
  role,
  { title: 'Since', cell: (k) => <Ago at={k.createdAt} /> },
  used,
  expires,
  {
    title: 'Actions',
    cell: (k) => (
      <Action
        label="End"
        about={`session ${k.id}`}
        look="small"
        op={api.RevokeAccessKey}
        variables={{ id: k.id }}
        asks
      />
    ),
  },
];

function Tokens(): ReactNode {
  const { present } = useConsole();
  const tokens = useQuery(api.Tokens, {}, concerns);
  return (
    <>
      <div className="row tools">
        <AddNode look="primary" />
      </div>
      <Trouble of={tokens} />
      <Table
        label="join tokens"
        rows={tokens.data && (tokens.data.joinTokens ?? [])}
        id={(t) => t.id}
        empty="There are no join tokens."
        columns={[
          { title: 'Token', cell: (t) => t.id },
          { title: 'Created by', cell: (t) => <bdi className="name">{t.createdBy}</bdi> },
          {
            title: 'Used',
            cell: (t) =>
              `${t.used.length} of ${t.uses}${t.used.length > 0 ? `: ${t.used.map((u) => u.nodeId).join(', ')}` : ''}`,
          },
          { title: 'Expires', cell: (t) => <Ago at={t.expiresAt} /> },
          {
            title: 'Actions',
            cell: (t) =>
              t.used.length < t.uses &&
              Date.parse(t.expiresAt) > present.now() && (
                <Action
                  label="Revoke"
                  about={t.id}
                  look="small"
                  op={api.RevokeJoinToken}
                  variables={{ id: t.id }}
                  asks
                />
              ),
          },
        ]}
      />
    </>
  );
}

const risks = (warnings: string[]): ReactNode =>
  warnings.map((text) => (
    <p key={text}>
      <b>Warning:</b> <bdi>{text}</bdi>.
    </p>
  ));

const grantsOf = (form: FormData): string[] =>
  textOf(form, 'grants')
    .split(/\s*\n\s*/)
    .filter(Boolean);

function GrantsField({ grants = [], ofNode }: { grants?: string[]; ofNode?: boolean }): ReactNode {
  return (
    <Field
      label="Grants"
      hint={
        ofNode
          ? 'One on each line: the names that services of this node’s agent may have in the discovery feed.'
          : 'One on each line. A refused deployment names those that it needs. Capabilities, paths, devices and system images can make the key root on a node.'
      }
    >
      <textarea
        name="grants"
        rows={4}
        spellCheck={false}
        defaultValue={grants.join('\n')}
        placeholder={ofNode ? 'feed=prod/cache' : 'host=shop.example'}
      />
    </Field>
  );
}

function GrantsDialog({ of }: { of: Key }): ReactNode {
  const { client } = useConsole();
  const submit = async (form: FormData): Promise<ReactNode> => {
    const [before, after] = [of.scope.grants, grantsOf(form)];
    const input = {
      id: of.id,
      add: after.filter((g) => !before.includes(g)),
      remove: before.filter((g) => !after.includes(g)),
    };
    const warnings = (await client.run(api.GrantAccessKey, { input })).grantAccessKey?.accessKey?.scope.warnings;
    return warnings?.length ? (
      <Ask key="risks" title={`${of.name} has power over nodes`}>
        {risks(warnings)}
      </Ask>
    ) : null;
  };
  return (
    <Ask title={`Grants of ${of.name}`} submit="Save" onSubmit={submit}>
      <GrantsField grants={of.scope.grants} ofNode={of.role === 'NODE'} />
    </Ask>
  );
}

// secret returns the dialog with the text of a key. The answer to a repeated request has none.
function secret(key: Pick<Key, 'id' | 'name'>, text?: string | null, warnings: string[] = []): ReactNode {
  if (!text) {
    return (
      <Ask
        key="lost"
        title={`The key ${key.name}`}
        submit="Rotate"
        leave="Close"
        onSubmit={() => Promise.resolve(<RotateDialog of={key} />)}
      >
        <p>
          Your first request has succeeded, but its answer with the secret was lost. Rotate the key to get a new one.
        </p>
      </Ask>
    );
  }
  return (
    <Ask key="secret" title={`The key ${key.name}`}>
      <p>Store it now. It is shown only once.</p>
      <Code text={text} what="the key" />
      {risks(warnings)}
    </Ask>
  );
}

// ProjectField accepts a new project, whose first deployment may come from its key. It points out that a name is new.
function ProjectField(): ReactNode {
  const projects = [...new Set(useConsole().present.all('APP').map(projectOf))].sort();
  const [typed, setTyped] = useState('');
  const isNew = typed.trim() !== '' && !projects.includes(typed.trim());
  return (
    <>
      <Input label="Project" name="project" required list="projects" onChange={(e) => setTyped(e.target.value)} />
      <datalist id="projects">
        <Options of={projects} />
      </datalist>
      <p role="status" className={isNew ? 'app-warnings' : 'unseen'}>
        {isNew && `The project ${typed.trim()} has no apps. Check its name, unless this key is to create the project.`}
      </p>
    </>
  );
}

function CreateDialog(): ReactNode {
  const { client, present } = useConsole();
  const [openedAt] = useState(() => present.now()); // so that a repeated request has the same input
  const [forProject, setForProject] = useState(false);
  const submit = async (form: FormData): Promise<ReactNode> => {
    const days = numberOf(form, 'days');
    const input = {
      name: textOf(form, 'name'),
      role: textOf(form, 'role') as api.Role,
      scope: forProject ? { project: textOf(form, 'project'), grants: grantsOf(form) } : undefined,
      expiresAt: days ? new Date(openedAt + days * 86_400_000).toISOString() : undefined,
    };
    const made = (await client.run(api.CreateAccessKey, { input })).createAccessKey;
    return secret(made!.accessKey!, made?.text, made?.accessKey?.scope.warnings);
  };
  return (
    <Ask title="Create a key" submit="Create" onSubmit={submit}>
      <Input label="Name" name="name" required autoFocus />
      <Select label="Role" name="role" onChange={(e) => setForProject(e.target.value === 'DEPLOYER')}>
        <option value="VIEWER">VIEWER: reads everything but keys and the audit log</option>
        <option value="OPERATOR">OPERATOR: also deploys, launches and drains</option>
        <option value="ADMIN">ADMIN: also manages keys and adds nodes</option>
        <option value="DEPLOYER">DEPLOYER: deploys one project, and sees no other</option>
        <option value="REGISTRAR">REGISTRAR: only registers and looks up entries</option>
      </Select>
      {forProject && (
        <>
          <ProjectField />
          <GrantsField />
        </>
      )}
      <Field label="Valid for days">
        <input name="days" type="number" min={1} max={36500} placeholder="no limit" />
      </Field>
    </Ask>
  );
}

function RotateDialog({ of }: { of: Pick<Key, 'id' | 'name'> }): ReactNode {
  const { client } = useConsole();
  const input = { id: of.id, overlap: '1h' };
  const submit = async (): Promise<ReactNode> =>
    secret(of, (await client.run(api.RotateAccessKey, input)).rotateAccessKey?.text);
  return (
    <Confirm
      title={`Rotate ${of.name}?`}
      submit="Rotate"
      mutation={api.RotateAccessKey.text}
      input={input}
      onSubmit={submit}
    />
  );
}
