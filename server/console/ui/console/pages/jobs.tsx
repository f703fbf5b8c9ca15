import { CalendarClock, Clock, Play, Plus, TriangleAlert } from 'lucide-react';
import type { ReactNode } from 'react';
import { JobDialog } from '../dialogs/job';
import * as api from '../operations';
import { Opens, WhoCan } from '../parts/action';
import { Empty } from '../parts/card';
import { Page, Trouble } from '../parts/page';
import { Buttons, None, Note, pathOf, Subject, Totals, useFilter } from '../parts/resource';
import { RunButtons, RunState } from '../parts/run';
import { type Column, ListCard } from '../parts/table';
import { Ago } from '../parts/time';
import { type NodeOf, ofKinds, useList } from '../query';
import { href } from '../route';

type Row = NodeOf<api.JobListQuery>;

const isBusy = (j: Row): boolean => Boolean(j.lastRun && !j.lastRun.endedAt);

export function JobsPage(): ReactNode {
  const loaded = useList(api.JobList, {}, { concerns: ofKinds('JOB', 'JOB_RUN'), pages: 100 });
  const jobs = loaded.data ?? [];
  const filtered = useFilter('jobs', jobs, (j) => `${pathOf(j)} ${j.app} ${j.image} ${j.lastRun?.status ?? ''}`);
  const failed = jobs.filter((j) => j.lastRun?.status === 'FAILED' || j.lastRun?.status === 'MISSED').length;
  const next = jobs.flatMap((j) => j.nextAt ?? []).sort()[0];
  return (
    <Page
      title="Jobs"
      below="Commands that run on a schedule, or when you ask."
      source={{ op: api.JobList, command: 'muster job list' }}
      actions={
        <>
          <WhoCan whole what="create and run jobs" />
          <Opens label="Create job" icon={Plus} look="primary" whole dialog={() => <JobDialog />} />
        </>
      }
    >
      <Trouble of={loaded} />
      {jobs.length > 0 && (
        <Totals
          of={[
            { label: 'Jobs', icon: CalendarClock, value: jobs.length },
            { label: 'In progress', icon: Play, value: jobs.filter(isBusy).length },
            { label: 'Failed or missed', icon: TriangleAlert, value: failed, severity: failed > 0 && 'CRITICAL' },
            { label: 'Next run', icon: Clock, value: next ? <Ago at={next} /> : 'None' },
          ]}
        />
      )}
      {loaded.data && (
        <ListCard title="All jobs" of={filtered} columns={columns} id={pathOf}>
          <Empty icon={CalendarClock} title="No jobs yet">
            Run a report or a clean-up with the image, environment variables and volumes of an app.
          </Empty>
        </ListCard>
      )}
    </Page>
  );
}

const columns: Column<Row>[] = [
  {
    title: 'Job',
    cell: (j) => (
      <Subject
        icon={CalendarClock}
        name={<a href={href('jobs', pathOf(j))}>{pathOf(j)}</a>}
        note={j.app ? `App ${j.app}` : `Image ${j.image}`}
      />
    ),
  },
  {
    title: 'Last run',
    cell: (j) => (
      <>
        <RunState run={j.lastRun} />{' '}
        {j.lastRun && (
          <span className="muted">
            <Ago at={j.lastRun.startedAt ?? j.lastRun.dueAt} />
          </span>
        )}
        <Note>{j.lastRun?.status !== 'SUCCEEDED' && j.lastRun?.statusReason}</Note>
      </>
    ),
  },
  {
    title: 'Schedule',
    cell: (j) =>
      j.schedule ? (
        <>
          <code>{j.schedule}</code>
          <Note>{j.timeZone}</Note>
        </>
      ) : (
        <None text="On request" />
      ),
  },
  { title: 'Next run', wide: true, cell: (j) => j.nextAt && <Ago at={j.nextAt} /> },
  {
    title: 'Actions',
    cell: (j) => (
      <Buttons>
        <RunButtons name={pathOf(j)} busy={isBusy(j)} overlap={j.overlap} small />
      </Buttons>
    ),
  },
];
