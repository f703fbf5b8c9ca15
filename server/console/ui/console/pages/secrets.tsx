import { Clock, KeyRound, Play, Plus, RefreshCw } from 'lucide-react';
import { type ReactNode, useState } from 'react';
import { useConsole } from '../context';
import { bytes, quoted, some } from '../format';
import * as api from '../operations';
import { Action, Opens, WhoCan } from '../parts/action';
import { Empty } from '../parts/card';
import { Ask, Field, textOf } from '../parts/dialog';
import { Page, Trouble } from '../parts/page';
import { AppLinks, Buttons, Input, pathOf, Select, Subject, Totals, useFilter } from '../parts/resource';
import { type Column, ListCard } from '../parts/table';
import { Ago } from '../parts/time';
import { type NodeOf, ofKinds, useList } from '../query';
import { toBase64 } from '../settings/upload';

type Secret = NodeOf<api.SecretListQuery>;

const maxBytes = 2 ** 20;

export function SecretsPage(): ReactNode {
  const loaded = useList(api.SecretList, {}, { concerns: ofKinds('SECRET', 'APP', 'SERVICE', 'JOB'), pages: 100 });
  const secrets = loaded.data ?? [];
  const filtered = useFilter('secrets', secrets, (s) => `${pathOf(s)} ${s.users.join(' ')}`);
  const outdated = secrets.filter((s) => s.outdated.length > 0).length;
  return (
    <Page
      title="Secrets"
      below="Passwords and keys for your apps. They are stored encrypted, and never shown again."
      source={{ op: api.SecretList, command: 'muster secret list' }}
      actions={
        <>
          <WhoCan whole what="set and delete secrets" />
          <Opens label="Add secret" icon={Plus} look="primary" whole dialog={() => <SecretDialog />} />
        </>
      }
    >
      <Trouble of={loaded} />
      {secrets.length > 0 && (
        <Totals
          of={[
            { label: 'Secrets', icon: KeyRound, value: secrets.length },
            { label: 'In use', icon: Play, value: secrets.filter((s) => s.users.length > 0).length },
            { label: 'Not rolled out', icon: RefreshCw, value: outdated, severity: outdated > 0 && 'WARNING' },
            {
              label: 'Last change',
              icon: Clock,
              value: (
                <Ago
                  at={secrets
                    .map((s) => s.updatedAt)
                    .sort()
                    .at(-1)}
                />
              ),
            },
          ]}
        />
      )}
      {loaded.data && (
        <ListCard title="Stored secrets" of={filtered} columns={columns} id={pathOf}>
          <Empty icon={KeyRound} title="No secrets yet">
            An app gets a secret as an environment variable, or as a file in /run/secrets.
          </Empty>
        </ListCard>
      )}
    </Page>
  );
}

const columns: Column<Secret>[] = [
  { title: 'Secret', cell: (s) => <Subject icon={KeyRound} name={pathOf(s)} note={`Version ${s.version}`} /> },
  {
    title: 'Used by',
    cell: (s) => <AppLinks names={s.users} />,
    note: (s) => s.outdated.length > 0 && `With an earlier value: ${some(s.outdated)}`,
  },
  {
    title: 'Changed',
    cell: (s) => <Ago at={s.updatedAt} />,
    note: (s) => s.updatedBy,
  },
  {
    title: 'Actions',
    cell: (s) => (
      <Buttons>
        <Opens label="Change" about={pathOf(s)} look="small" whole dialog={() => <SecretDialog secret={s} />} />
        {s.users.length === 0 && (
          <Action
            label="Delete"
            about={pathOf(s)}
            look="small"
            whole
            op={api.SecretRemove}
            variables={{ name: pathOf(s) }}
            command={`muster secret remove ${quoted(pathOf(s))}`}
            asks
          />
        )}
      </Buttons>
    ),
  },
];

async function encodeValue(value: FormDataEntryValue): Promise<string> {
  const blob = new Blob([value]);
  if (blob.size > maxBytes) throw new Error(`a secret has at most ${bytes(maxBytes)}`);
  return toBase64(new Uint8Array(await blob.arrayBuffer()));
}

function SecretDialog({ secret }: { secret?: Secret }): ReactNode {
  const { client, cluster, say } = useConsole();
  const [source, setSource] = useState('text');
  const [version, setVersion] = useState(secret?.version);
  const isStopped = (user: string): boolean =>
    cluster.all('APP').some((app) => app.name === user && ['STOPPING', 'STOPPED'].includes(app.state));
  const describeRollout = (users: string[]): string => {
    const [stopped, running] = [users.filter(isStopped), users.filter((user) => !isStopped(user))];
    return [
      running.length > 0 && `The new value is rolled out to ${some(running)}.`,
      stopped.length > 0 && `These stay stopped, and get it at their next start: ${some(stopped)}.`,
    ]
      .filter(Boolean)
      .join(' ');
  };
  const requireUnchanged = async (name: string): Promise<void> => {
    const present = (await client.run(api.SecretVersion, { name })).secret;
    if (!present) throw new Error('this secret no longer exists, so nothing was saved');
    if (present.version === version) return;
    setVersion(present.version);
    throw new Error(`the value was changed meanwhile, by ${present.updatedBy}. Save again to replace that value`);
  };
  const submit = async (form: FormData): Promise<undefined> => {
    const name = secret ? pathOf(secret) : textOf(form, 'name');
    const value = source === 'random' ? { generate: true } : { value: await encodeValue(form.get('value')!) };
    const input = { name, ifMissing: !secret, ...value };
    if (secret && !client.isUnanswered(api.SecretSet, { input })) await requireUnchanged(name);
    const { changed, apps } = (await client.run(api.SecretSet, { input })).setSecret!;
    if (!secret && !changed) throw new Error(`the secret ${name} exists already: change it in the list`);
    say(`${changed ? 'Saved' : 'The value is the same for'} ${name}. ${describeRollout(apps)}`);
  };
  return (
    <Ask title={secret ? `Change ${pathOf(secret)}` : 'Add a secret'} submit="Save" onSubmit={submit}>
      {secret && secret.users.length > 0 && (
        <p>
          <bdi>{describeRollout(secret.users)}</bdi>
        </p>
      )}
      {!secret && (
        <Input
          label="Name"
          name="name"
          required
          autoFocus
          placeholder="shop/db_password"
          hint="NAME, or PROJECT/NAME for the apps of a project."
        />
      )}
      <Select label="Source" value={source} onChange={(e) => setSource(e.target.value)}>
        <option value="text">Text</option>
        <option value="file">File</option>
        <option value="random">Random, 64 digits</option>
      </Select>
      {source === 'text' && (
        <Field label="Value" hint="Spaces and line breaks are part of the value.">
          <textarea name="value" rows={3} required spellCheck={false} autoComplete="off" />
        </Field>
      )}
      {source === 'file' && <Input label="File" name="value" type="file" required />}
    </Ask>
  );
}
