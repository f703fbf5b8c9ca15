import type { ReactNode } from 'react';
import { useConsole } from '../context';
import * as api from '../operations';
import { Ask } from '../parts/dialog';
import { Advanced, brief, pathOf, splitPath, useAppOptions } from '../parts/resource';
import { href } from '../route';
import type { Values } from '../settings/draft';
import { Controls, useEdit } from '../settings/edit';
import * as rows from '../settings/rows';
import {
  choice,
  command,
  cores,
  flag,
  lines,
  list,
  map,
  number,
  type Setting,
  text,
  verbatim,
} from '../settings/setting';

export type Job = NonNullable<api.JobFactsQuery['job']>;

export const appOf = (job: Job): string => job.app && pathOf({ project: job.project, name: job.app });

export const mountText = (m: Job['volumes'][number]): string =>
  `${m.name || m.hostPath}:${m.path}${m.readOnly ? ':ro' : ''}`;

// The type makes the compiler refuse a setting of the schema that is missing, which each edit would reset.
const jobFields: Record<Exclude<keyof api.JobInput, 'project'>, Setting> = {
  name: text('Name', 'nightly-report', { required: true }),
  app: choice('App', {}, { hint: 'A run gets its image, environment variables and volumes.' }),
  image: text('Image', '', { hint: 'For a job without an app.' }),
  command: command('Command', '', { hint: '/bin/sh runs it, unless it has only plain or quoted words.' }),
  schedule: text('Schedule', 'On request', { hint: '30 2 * * * is every night at 2:30. Also @daily or @every 10m.' }),
  timeZone: text('Time zone', 'UTC', { hint: 'Such as Europe/Berlin.' }),
  env: verbatim('Environment variables', '', {
    hint: 'One NAME=VALUE per line, as in an env file. A stored NAME alone keeps its value.',
  }),
  timeLimit: text('Time limit', '1h'),
  startWithin: text('Start within', '1h'),
  retries: number('Retries', '0'),
  user: text('User'),
  cpuLimit: cores('CPU limit in cores'),
  memLimitMb: number('Memory limit in MiB'),
  secrets: lines('Secrets in /run/secrets', 'None', { hint: 'One name per line.' }),
  secretEnv: map('Secrets in variables', 'None', { hint: 'One VARIABLE=NAME per line.' }),
  volumes: list('Volumes', rows.volume, { identity: 'path', add: 'Add a volume' }),
  overlap: flag('Runs may overlap'),
  userNamespace: flag('Give each run a user namespace'),
};

const valuesOf = (job: Partial<Job>): Values => ({
  ...job,
  app: job.app && appOf(job as Job),
  env: job.envNames?.join('\n'),
  timeLimit: brief(job.timeLimit ?? ''),
  startWithin: brief(job.startWithin ?? ''),
  cpuLimit: job.cpuLimit || undefined,
  memLimitMb: job.memLimitMb || undefined,
});

// inputOf returns all settings of a job except its variables, because the server replaces them as a whole.
function inputOf(values: Values, project?: string): api.JobInput {
  const job = Object.fromEntries(Object.keys(jobFields).map((name) => [name, values[name] || undefined]));
  const app = splitPath((job.app as string | undefined) ?? '');
  const path = splitPath(job.name as string);
  project ??= path.project ?? app.project;
  if (!app.name) return { ...job, name: path.name, project };
  if ((project ?? 'main') !== (app.project ?? 'main')) throw new Error('a job and its app must be in the same project');
  return { ...job, name: path.name, project, app: app.name, image: '', volumes: [], secrets: [], secretEnv: {} };
}

export function JobDialog({ job }: { job?: Job }): ReactNode {
  const { client, say } = useConsole();
  const fields = { ...jobFields, app: { ...jobFields.app, options: { '': 'None', ...useAppOptions() } } };
  const of: Partial<Job> = job ?? { timeZone: Intl.DateTimeFormat().resolvedOptions().timeZone };
  const read = job && (async () => (await client.run(api.JobFacts, { name: pathOf(job) })).job);
  const form = useEdit({ of, read, fields, valuesOf }, async (changes, present): Promise<undefined> => {
    const values = { ...valuesOf(present), ...changes };
    const envLines = ((values.env as string | undefined) ?? '').split('\n');
    const keepEnv = present.envNames?.filter((name) => envLines.includes(name));
    const typed = envLines.map((line) => (keepEnv?.includes(line) ? '' : line)).join('\n');
    const { env, notes } = (await client.run(api.ParseVariables, { text: typed })).parseVariables!;
    const input = { ...inputOf(values, present.project), env };
    const { createJob } = await client.run(api.JobSave, {
      input: { job: input, replace: true, keepEnv, ifVersion: present.settingsVersion ?? 'none' },
    });
    const name = pathOf(createJob!.job!);
    say([`Saved ${name}.`, ...notes].join(' '));
    if (!job) location.assign(href('jobs', name));
  });
  const hasApp = form.draft.app !== '';
  return (
    <Ask title={job ? `Edit ${pathOf(job)}` : 'Create a job'} submit={job ? 'Save' : 'Create'} onSubmit={form.submit}>
      {job?.applied && <p>This job is part of a Compose file. Change it there too.</p>}
      {!job && <Controls form={form} names={['name']} autoFocus />}
      <Controls form={form} names={hasApp ? ['app'] : ['app', 'image']} />
      <Controls form={form} names={['command']} />
      <Controls form={form} names={['schedule', 'timeZone']} />
      <Advanced>
        <Controls form={form} names={['env']} />
        <Controls form={form} names={['timeLimit', 'startWithin', 'retries', 'user', 'cpuLimit', 'memLimitMb']} />
        {!hasApp && <Controls form={form} names={['secrets', 'secretEnv', 'volumes']} />}
        <Controls form={form} names={['overlap', 'userNamespace']} />
      </Advanced>
    </Ask>
  );
}
