import { FilePenLine, FlaskConical, GitCompare, ListChecks, ScrollText, X } from 'lucide-react';
import type { ReactNode } from 'react';
import { useMay } from '../context';
import { quoted, rounded, sentence } from '../format';
import * as api from '../operations';
import { Action } from '../parts/action';
import { Card, Empty } from '../parts/card';
import { Copy } from '../parts/copy';
import { Page, Trouble } from '../parts/page';
import { None } from '../parts/resource';
import { Name, State, type Verdict } from '../parts/state';
import { Table } from '../parts/table';
import { Ago, Time } from '../parts/time';
import { type Loaded, ofKinds, useQuery } from '../query';
import { href } from '../route';

type Summary = api.RehearsalSummaryFragment;
type Rehearsal = NonNullable<api.RehearsalPageQuery['rehearsal']>;

export const results: Record<api.RehearsalResult, Verdict> = {
  PENDING: { state: 'RUNNING', severity: 'BUSY' },
  PASSED: { state: 'PASSED', severity: 'OK' },
  FAILED: { state: 'FAILED', severity: 'CRITICAL' },
  INCONCLUSIVE: { state: 'COULD_NOT_TELL', severity: 'WARNING' },
  CANCELLED: { state: 'CANCELLED', severity: 'IDLE' },
};

const checkNames: Record<api.RehearsalCheckKind, string> = {
  READY: 'Becomes ready',
  ONE_SHOT: 'Runs to its end',
  STABLE: 'Keeps running',
  HOST: 'Answers requests',
  COMMAND: 'Passes its own check',
};

const subjectNames: Record<api.RehearsalSubject, string> = {
  PAGES: 'Pages',
  ROWS: 'Rows',
  VOLUMES: 'Volumes',
  WAITING: 'Waiting',
};

const numberIn = (id: string): string => id.slice(id.lastIndexOf('.') + 1);

export const RehearsalLink = ({ id }: { id: string }): ReactNode => (
  <a href={href('projects', id.slice(0, id.lastIndexOf('.')), { rehearsal: id })}>Rehearsal {numberIn(id)}</a>
);

// RehearsalNotice shows a rehearsal while it runs.
export function RehearsalNotice({ of }: { of?: Summary }): ReactNode {
  if (!of || of.status === 'ENDED') return null;
  return (
    <Card
      icon={FlaskConical}
      title={<RehearsalLink id={of.id} />}
      hint={<bdi>{of.statusReason}</bdi>}
      actions={<State of={results[of.result]} />}
    />
  );
}

export function Rehearsals({
  project,
  loaded,
}: {
  project: string;
  loaded: Loaded<api.RehearsalListQuery>;
}): ReactNode {
  const may = useMay('OPERATOR', true);
  return (
    <Card
      title="Rehearsals"
      icon={FlaskConical}
      hint="A rehearsal tries an update on an isolated copy with the real data."
      actions={
        may && (
          <a className="button" href={href('new-project', project)}>
            <FilePenLine />
            Edit and rehearse
          </a>
        )
      }
    >
      <Trouble of={loaded} />
      <Table
        label="rehearsals"
        rows={loaded.data?.rehearsals}
        id={(r) => r.id}
        empty="No update was rehearsed yet."
        columns={[
          { title: 'Rehearsal', cell: (r) => <RehearsalLink id={r.id} /> },
          { title: 'Result', cell: (r) => <State of={results[r.result]} /> },
          {
            title: 'Details',
            long: true,
            cell: (r) => (
              <bdi className="clamp">
                {r.version > 0 ? `Applied as version ${r.version}` : r.notApplied || r.statusReason}
              </bdi>
            ),
          },
          { title: 'Began', cell: (r) => <Ago at={r.createdAt} /> },
          { title: 'By', wide: true, cell: (r) => <bdi>{r.actor}</bdi> },
        ]}
      />
    </Card>
  );
}

function describeEffect({ project, version, status, result, apply }: Rehearsal): string {
  if (version > 0) return `Applied as version ${version} of ${project}`;
  if (status === 'ENDED' || (result !== 'PENDING' && result !== 'PASSED')) return `${project} was not changed`;
  return apply ? `${project} is updated only if this passes` : `${project} stays as it is`;
}

export function RehearsalPage({ project, id }: { project: string; id: string }): ReactNode {
  const loaded = useQuery(api.RehearsalPage, { id }, ofKinds('REHEARSAL'));
  const may = useMay('OPERATOR', true);
  const r = loaded.data?.rehearsal;
  const command = `muster project rehearsal ${quoted(id)}`;
  return (
    <Page
      title={`Rehearsal ${numberIn(id)}`}
      above={<a href={href('projects', project, { tab: 'updates' })}>{project}</a>}
      beside={r && <State of={results[r.result]} />}
      below={
        r && (
          <>
            Began <Ago at={r.createdAt} /> by <bdi>{r.actor}</bdi>
            {r.dataAt && (
              <>
                , on the data of <Time at={r.dataAt} />
              </>
            )}
          </>
        )
      }
      actions={
        r?.result === 'PENDING' ? (
          <Action label="Stop" about="the rehearsal" icon={X} whole op={api.CancelRehearsal} variables={{ id }} asks />
        ) : (
          may &&
          r?.status === 'ENDED' &&
          r.version === 0 && (
            <a className="button" href={href('new-project', r.project)}>
              <FilePenLine />
              Edit and deploy
            </a>
          )
        )
      }
      source={{ op: api.RehearsalPage, variables: { id }, command }}
    >
      <Trouble of={loaded} />
      {r === null && (
        <Empty icon={FlaskConical} title="No such rehearsal">
          A project retains its last ten.
        </Empty>
      )}
      {r && (
        <>
          <Card
            title={describeEffect(r)}
            icon={FlaskConical}
            hint={<bdi role="status">{r.notApplied || r.statusReason}</bdi>}
            actions={
              (r.status === 'CONTROL' || r.status === 'TRYING') && (
                <Name kind="PROJECT" id={r.copy} name="See the copy" />
              )
            }
          >
            <Steps of={r} />
          </Card>
          {r.report && <Report id={id} of={r.report} />}
          <Checks of={r} />
          {may && r.result !== 'PENDING' && <Log id={id} />}
        </>
      )}
    </Page>
  );
}

// stepOf returns the index of the step that runs, or that has ended a rehearsal early.
function stepOf({ status, result, copyTime, updateTime, checks }: Rehearsal): number {
  if (result === 'PENDING') return ['COPYING', 'CONTROL', 'TRYING'].indexOf(status);
  if (result === 'PASSED' || result === 'FAILED' || updateTime !== '0s' || checks.some((c) => c.after)) return 2;
  return copyTime === '0s' ? 0 : 1;
}

function Steps({ of: r }: { of: Rehearsal }): ReactNode {
  const reached = stepOf(r);
  const done: Verdict = { state: 'DONE', severity: 'OK' };
  const later: Verdict = { state: r.result === 'PENDING' ? 'WAITING' : 'NO_RESULT', severity: 'IDLE' };
  const verdict = (k: number): Verdict => [done, results[r.result], later][Math.sign(k - reached) + 1]!;
  const took = (time: string, label = 'Took'): string => (time === '0s' ? '' : `${label} ${rounded(time)}`);
  const removal: Record<string, Verdict> = { REMOVING: results.PENDING, ENDED: done };
  const steps: [string, Verdict, string][] = [
    ['Copy the data', verdict(0), took(r.copyTime)],
    [`Run version ${r.baseVersion}`, verdict(1), took(r.controlTime)],
    [
      'Try the update',
      verdict(2),
      [took(r.updateTime), took(r.migrationTime, 'Migrations')].filter(Boolean).join(' · '),
    ],
    ['Remove the copy', removal[r.status] ?? later, ''],
  ];
  return (
    <ol className="bare-list project-steps" aria-label="Steps">
      {steps.map(([title, state, time], k) => (
        <li key={title}>
          <b>
            {k + 1}. {title}
          </b>
          <State of={state} />
          <small className="muted">{time}</small>
        </li>
      ))}
    </ol>
  );
}

function Report({ id, of }: { id: string; of: NonNullable<Rehearsal['report']> }): ReactNode {
  const stops: Verdict = { state: 'STOPS_THE_UPDATE', severity: 'WARNING' };
  const rows = of.findings.map((f) => ({ title: subjectNames[f.subject], text: f.text, stops: f.stops }));
  if (of.notChecked.length > 0) rows.push({ title: 'Not checked', text: of.notChecked.join(', '), stops: false });
  return (
    <Card
      title="Differences"
      icon={GitCompare}
      hint={
        of.acceptable && (
          <>
            If they are intended, repeat the update with <code className="project-flags">--rehearse --accept {id}</code>
            , or accept them in Edit and deploy.
          </>
        )
      }
    >
      <Table
        label="differences"
        rows={rows}
        id={(row) => `${row.title} ${row.text}`}
        empty="There was nothing to compare."
        columns={[
          { title: 'Subject', cell: (row) => <b>{row.title}</b> },
          {
            title: 'Finding',
            long: true,
            cell: (row) => <bdi className="project-finding">{row.text.replaceAll('; ', '\n')}</bdi>,
          },
          { title: 'Effect', cell: (row) => row.stops && <State of={stops} /> },
        ]}
      />
    </Card>
  );
}

function Checks({ of }: { of: Rehearsal }): ReactNode {
  const finding = (text: string): ReactNode => (
    <span className="project-check">{text ? <bdi>{sentence(text)}</bdi> : <None text="Not checked" />}</span>
  );
  return (
    <Card title="Checks" icon={ListChecks}>
      <Table
        label="checks"
        rows={[...of.checks].sort((a, b) => Number(a.passed) - Number(b.passed))}
        id={(c) => `${c.app} ${c.kind} ${c.host}`}
        empty="Nothing was checked so far."
        columns={[
          { title: 'App', cell: (c) => <b>{c.app}</b> },
          {
            title: 'Check',
            cell: (c) => checkNames[c.kind],
            note: (c) => c.host,
          },
          { title: `Version ${of.baseVersion}`, long: true, cell: (c) => finding(c.before) },
          { title: 'The update', long: true, cell: (c) => finding(c.after) },
          {
            title: 'Result',
            cell: (c) => (c.after || !c.passed) && <State of={c.passed ? results.PASSED : results.FAILED} />,
          },
        ]}
      />
    </Card>
  );
}

function Log({ id }: { id: string }): ReactNode {
  const loaded = useQuery(api.RehearsalLog, { id }, ofKinds('REHEARSAL'));
  const log = loaded.data?.rehearsalLog;
  return (
    <Card title="Log" icon={ScrollText} actions={log && <Copy text={() => log} what="the log" />}>
      <Trouble of={loaded} />
      {log ? <pre className="project-log">{log}</pre> : loaded.data && <p className="muted">It is empty.</p>}
    </Card>
  );
}
