import { type ReactNode, useRef, useState } from 'react';
import { useConsole } from '../context';
import { commandLine, splitWords, word } from '../format';
import { type AppPageQuery, DeployApp, type DeployAppInput, PlanApp, type PlanAppQuery } from '../operations';
import { hrefOf } from '../route';
import { whilePulling } from './action';
import { Ask, Field, numberOf, textOf } from './dialog';
import { Table } from './table';
import { Warnings } from './warnings';

type App = NonNullable<AppPageQuery['app']>;
type Plan = NonNullable<PlanAppQuery['planApp']>;

// variablesOf reads lines of the form NAME=VALUE.
function variablesOf(text: string): Record<string, string> {
  const lines = text.split(/\r?\n/).map((line, k) => ({ line: line.trimStart(), number: k + 1 }));
  return Object.fromEntries(
    lines
      .filter(({ line }) => line && !line.startsWith('#'))
      .map(({ line, number }) => {
        const equals = line.indexOf('=');
        if (equals < 1) throw new Error(`Line ${number} of the variables is not of the form NAME=VALUE.`);
        return [line.slice(0, equals).trim(), line.slice(equals + 1)];
      }),
  );
}

// inputOf returns the settings that differ from those that the form began with.
function inputOf(form: FormData, initial: Record<string, string>, path: string): DeployAppInput {
  const changed = (name: string): boolean => textOf(form, name) !== (initial[name] ?? '').replace(/\r\n?/g, '\n');
  const slash = path.indexOf('/');
  const input: DeployAppInput = { name: path.slice(slash + 1), project: slash < 0 ? undefined : path.slice(0, slash) };
  if (changed('image')) input.image = textOf(form, 'image');
  if (changed('command') && textOf(form, 'command')) input.command = splitWords(textOf(form, 'command'));
  input.reset = ['command', 'port', 'memLimitMb', 'cpuLimit'].filter((name) => changed(name) && !textOf(form, name));
  if (changed('env')) input.env = variablesOf(form.get('env') as string);
  for (const name of ['replicas', 'port', 'memLimitMb', 'cpuLimit'] as const) {
    if (changed(name)) input[name] = numberOf(form, name);
  }
  return input;
}

interface Planned {
  plan: Plan;
  input: DeployAppInput;
}

function PlannedVolumes({ volumes }: Pick<Plan, 'volumes'>): ReactNode {
  return (
    <Table
      label="volumes"
      rows={volumes}
      id={(v) => `${v.volume}:${v.path}`}
      empty=""
      columns={[
        { title: 'Path', cell: (v) => <bdi>{v.path}</bdi> },
        { title: 'Volume', cell: (v) => <bdi>{v.volume}</bdi> },
        { title: 'Data', cell: (v) => (v.use === 'NEW' ? 'New and empty' : word(v.use)) },
        {
          title: 'Also used by',
          long: true,
          cell: (v) => v.sharedWith.join(', ') || (v.use === 'SHARED' && 'all replicas'),
        },
      ]}
    />
  );
}

function PlanView({ plan, input, isNew }: Planned & { isNew: boolean }): ReactNode {
  const inQuotes = Object.entries(input.env ?? {}).flatMap(([name, value]) =>
    /^(["']).*\1$/.test(value) ? [name] : [],
  );
  return (
    <div role="status">
      {isNew && !plan.creates && <p className="error">An app with this name exists. Deploy changes that app.</p>}
      {inQuotes.length > 0 && <p>The quotes are part of the value of {inQuotes.join(', ')}.</p>}
      <h3>{plan.creates ? 'The app is created' : plan.changes.length > 0 ? 'What changes' : 'Nothing changes'}</h3>
      {!plan.creates && (
        <ul>
          {plan.changes.map((c) => (
            <li key={c.field}>
              {c.field}: <bdi>{c.from || 'none'}</bdi> → <bdi>{c.to || 'none'}</bdi>
            </li>
          ))}
        </ul>
      )}
      <Warnings warnings={plan.warnings} />
      {plan.volumes.length > 0 && <PlannedVolumes volumes={plan.volumes} />}
      <h3>Replicas</h3>
      <Table
        label="placements"
        rows={plan.placements.slice(0, 20)}
        id={(p) => p.replica + p.action}
        empty="It has no replicas."
        columns={[
          { title: 'Replica', cell: (p) => p.replica },
          { title: 'Step', cell: (p) => word(p.action) },
          { title: 'Machine', cell: (p) => p.node },
          { title: 'Reason', long: true, cell: (p) => p.reason },
        ]}
      />
      {plan.placements.length > 20 && <p className="muted">And {plan.placements.length - 20} more.</p>}
    </div>
  );
}

// DeployDialog creates an app, or changes one. It shows the plan first.
export function DeployDialog({ app }: { app?: App }): ReactNode {
  const { client, say } = useConsole();
  const [planned, setPlanned] = useState<Planned | null>(null);
  const edits = useRef(0);
  const spec = (app?.releases.find((r) => r.number === app.targetRelease) ?? app?.releases[0])?.spec;
  const initial: Record<string, string> =
    app && spec
      ? {
          image: spec.image,
          command: commandLine(spec.command),
          replicas: String(app.replicas),
          port: spec.port ? String(spec.port) : '',
          memLimitMb: String(spec.memLimitMb),
          cpuLimit: String(spec.cpuLimit),
        }
      : {};
  const submit = async (form: FormData, progress: (text: string) => void): Promise<ReactNode> => {
    if (!planned) {
      const input = inputOf(form, initial, app ? `${app.project}/${app.name}` : textOf(form, 'name'));
      const before = edits.current;
      const { planApp } = await whilePulling(() => client.run(PlanApp, { input }), progress);
      if (edits.current !== before) throw new Error('The form has changed meanwhile. Show the plan again.');
      if (planApp) setPlanned({ plan: planApp, input });
      return false;
    }
    const { deployApp } = await whilePulling(() => client.run(DeployApp, { input: planned.input }), progress);
    say(`Deploy ${planned.input.name}: accepted.`);
    location.assign(hrefOf('APP', deployApp?.app?.id ?? ''));
  };
  const text = (name: string, more?: object): ReactNode => (
    <input name={name} defaultValue={initial[name]} spellCheck={false} autoComplete="off" {...more} />
  );
  const number = (name: string, placeholder: string): ReactNode => text(name, { type: 'number', min: 0, placeholder });
  const limit = (name: string): ReactNode => text(name, { type: 'number', min: -1, placeholder: 'default; -1: none' });
  return (
    <Ask
      title={app ? `Deploy a new release of ${app.name}` : 'Deploy an app'}
      submit={planned ? 'Deploy' : 'Show the plan'}
      onSubmit={submit}
    >
      <div
        className="fields"
        onChange={() => {
          edits.current++;
          setPlanned(null);
        }}
      >
        {!app && (
          <Field label="Name">
            {text('name', { required: true, autoFocus: true, placeholder: 'web, or shop/web' })}
          </Field>
        )}
        <Field label="Image">
          {text('image', { required: true, autoFocus: Boolean(app), placeholder: 'nginx:1.27' })}
        </Field>
        <Field label="Replicas">{number('replicas', '1')}</Field>
        <Field label="Port">{number('port', 'that of the image')}</Field>
        <Field label="Memory in MiB">{limit('memLimitMb')}</Field>
        <Field label="CPU in percent of a core">{limit('cpuLimit')}</Field>
        <div className="whole">
          <Field label="Command">
            {/[\r\n]/.test(initial.command ?? '') ? (
              <textarea name="command" rows={4} defaultValue={initial.command} spellCheck={false} />
            ) : (
              text('command', { placeholder: 'that of the image' })
            )}
          </Field>
          <Field
            label="Variables"
            hint="One NAME=VALUE per line. Others stay as they are. For volumes, checks and the rest, use muster deploy."
          >
            <textarea name="env" rows={2} spellCheck={false} />
          </Field>
        </div>
      </div>
      {planned && <PlanView {...planned} isNew={!app} />}
    </Ask>
  );
}
