import { CalendarClock, CircleCheck, Clock, Pencil, Timer } from 'lucide-react';
import type { ReactNode } from 'react';
import { appOf, type Job, JobDialog, mountText } from '../dialogs/job';
import { cores, counted, mebibytes, quoted, shownCommand } from '../format';
import * as api from '../operations';
import { Action, Opens, WhoCan } from '../parts/action';
import { Card, Empty } from '../parts/card';
import { Facts, Page, Trouble } from '../parts/page';
import { Sections } from '../parts/sections';
import { AppLinks, brief, pathOf, Totals } from '../parts/resource';
import { RunButtons, RunLog, RunState, Took } from '../parts/run';
import { Name } from '../parts/state';
import { type Column, Table } from '../parts/table';
import { Ago, Time } from '../parts/time';
import { ofKinds, useQuery } from '../query';
import { href, useRoute } from '../route';

export function JobPage({ name }: { name: string }): ReactNode {
  const loaded = useQuery(api.JobFacts, { name }, ofKinds('JOB', 'JOB_RUN'));
  const job = loaded.data?.job;
  return (
    <Page
      title={name}
      above={<a href={href('jobs')}>Jobs</a>}
      beside={job && <RunState run={job.runs[0]} />}
      source={{ op: api.JobFacts, variables: { name }, command: `muster job show ${quoted(name)}` }}
      actions={
        job && (
          <>
            <WhoCan whole what="run and change this job" />
            <Action
              label="Delete"
              about={name}
              whole
              op={api.JobRemove}
              variables={{ name }}
              command={`muster job remove ${quoted(name)}`}
              asks
            />
            <Opens label="Edit" about={name} icon={Pencil} whole dialog={() => <JobDialog job={job} />} />
            <RunButtons name={name} busy={job.runs.some((r) => !r.endedAt)} overlap={job.overlap} />
          </>
        )
      }
    >
      <Trouble of={loaded} />
      {loaded.data && !job && (
        <Empty
          icon={CalendarClock}
          title="This job does not exist"
          actions={
            <a className="button" href={href('jobs')}>
              All jobs
            </a>
          }
        />
      )}
      {job && <Sections label="Job" parts={{ Runs: <Runs job={job} />, Settings: <Settings job={job} /> }} />}
    </Page>
  );
}

function Runs({ job }: { job: Job }): ReactNode {
  const name = pathOf(job);
  const asked = Number(useRoute().params.get('run'));
  const shown = job.runs.find((r) => r.number === asked) ?? job.runs[0];
  const ended = job.runs.filter((r) => r.endedAt);
  // The link of the newest run has no number, so that the page follows later runs.
  const link = (r: api.RunFragment): ReactNode => (
    <a
      href={href('jobs', name, r === job.runs[0] ? {} : { run: String(r.number) })}
      aria-current={r === shown}
      onClick={() => scrollTo(0, 0)}
    >
      Run {r.number}
    </a>
  );
  return (
    <>
      <Totals
        of={[
          { label: 'Schedule', icon: CalendarClock, value: job.schedule ? <code>{job.schedule}</code> : 'On request' },
          { label: 'Next run', icon: Clock, value: job.nextTimes[0] ? <Ago at={job.nextTimes[0]} /> : 'None' },
          {
            label: 'Succeeded',
            icon: CircleCheck,
            value: `${ended.filter((r) => r.status === 'SUCCEEDED').length} of ${ended.length}`,
          },
          { label: 'Last duration', icon: Timer, value: <Took run={ended[0]} /> },
        ]}
      />
      {shown && (
        <Card title={`Log of run ${shown.number}`} actions={<RunState run={shown} />}>
          <RunLog key={shown.number} name={name} run={shown.number} />
        </Card>
      )}
      <Card title="History">
        <Table
          label="runs"
          columns={[{ title: 'Run', cell: link }, ...columns]}
          rows={job.runs}
          id={(r) => String(r.number)}
          empty="This job has not run yet."
        />
      </Card>
    </>
  );
}

const columns: Column<api.RunFragment>[] = [
  {
    title: 'State',
    cell: (r) => <RunState run={r} />,
    note: (r) => r.status !== 'SUCCEEDED' && r.statusReason,
  },
  { title: 'Time', cell: (r) => <Ago at={r.startedAt ?? r.dueAt} /> },
  {
    title: 'Duration',
    cell: (r) => <Took run={r} />,
    note: (r) => r.attempts > 1 && counted(r.attempts, 'attempt'),
  },
  { title: 'Started by', wide: true, cell: (r) => <bdi>{r.actor || 'Schedule'}</bdi> },
  { title: 'Node', wide: true, cell: (r) => <Name kind="NODE" id={r.nodeId} /> },
];

function Settings({ job }: { job: Job }): ReactNode {
  return (
    <Card title="Settings" hint={job.applied && 'This job is part of the Compose file of its project.'}>
      <Facts
        of={{
          App: job.app && <AppLinks names={[appOf(job)]} />,
          Image: job.image,
          Command: job.command.length > 0 && <code>{shownCommand(job.command)}</code>,
          User: job.user,
          Schedule: job.schedule && `${job.schedule} (${job.timeZone})`,
          'Next runs':
            job.nextTimes.length > 0 &&
            job.nextTimes.map((at) => (
              <div key={at}>
                <Time at={at} />
              </div>
            )),
          'Time limit': brief(job.timeLimit),
          'Start within': brief(job.startWithin),
          Retries: String(job.retries),
          'Overlapping runs': job.overlap ? 'Allowed' : 'Not allowed',
          'User namespace': job.userNamespace && 'Each run has one',
          'CPU limit': job.cpuLimit > 0 && cores(job.cpuLimit),
          'Memory limit': job.memLimitMb > 0 && mebibytes(job.memLimitMb),
          Volumes: job.volumes.map(mountText).join(', '),
          Secrets: [...job.secrets, ...Object.values(job.secretEnv ?? {})].join(', '),
          Variables: job.envNames.join(', '),
        }}
      />
    </Card>
  );
}
