import { HeartPulse, Radio } from 'lucide-react';
import type { ReactNode } from 'react';
import { useConsole } from '../context';
import { calendarDate, millisecondsOf, responseTime, sentence } from '../format';
import type * as api from '../operations';
import { Card } from '../parts/card';
import { brief, Note } from '../parts/resource';
import { State } from '../parts/state';
import { Table } from '../parts/table';
import { Ago } from '../parts/time';
import { prose } from '../prose';
import { href } from '../route';
import { conditionsOf, describeCheck, isTimed } from './checks';
import type { Service } from './draft';
import { ownEntryColumns } from './feed';
import { GroupState, nameOfGroup } from './groups';
import { ResponseTimes } from './response';
import { UptimeCard } from './uptime';

// Health shows the checks of a service, the uptime of its group, and its entries in the discovery feed.
export function Health({ of }: { of: Service }): ReactNode {
  const { group } = of;
  const { at } = useConsole();
  const hasChart = !at && of.status !== 'REMOVED' && isTimed(of);
  const isPublished = of.registerWhenStable.length > 0 || of.entries.length > 0;
  return (
    <div className="service-health">
      <Card icon={HeartPulse} title="Checks">
        <Checks of={of} />
      </Card>
      {group?.uptime && <UptimeCard of={group.uptime} hint={describeGroup(group, of)} />}
      {hasChart && <ResponseTimes of={of} />}
      {isPublished && <Entries of={of} />}
    </div>
  );
}

// describeGroup says that the uptime is not that of the service alone, if that matters.
function describeGroup(group: api.GroupFragment, service: Service): ReactNode {
  const hasPeers = group.kind === 'APP' || group.counts.total > 1;
  const hasOtherProblem = group.reason !== '' && group.severity !== service.why.severity;
  if (!hasPeers && !hasOtherProblem) return undefined;
  return (
    <>
      Of <a href={href('groups', group.id)}>{nameOfGroup(group)} as a whole</a>, not of this service alone.{' '}
      {hasOtherProblem && (
        <>
          <GroupState of={group} /> <bdi>{prose(group.reason)}</bdi>
        </>
      )}
    </>
  );
}

function Entries({ of }: { of: Service }): ReactNode {
  return (
    <Card icon={Radio} title="Discovery feed">
      {of.registrationProblems.map((problem, k) => (
        <p key={k} className="error">
          {sentence(problem)}
        </p>
      ))}
      <Table
        label="entries"
        columns={ownEntryColumns}
        rows={of.entries}
        id={(entry) => entry.key}
        empty={`It has no entry: ${prose(of.noEntryBecause)}.`}
      />
    </Card>
  );
}

// A check has other words than a service, so that the page has only one verdict on the service.
const checkStates: Record<api.CheckStatus, string> = {
  OK: 'PASSING',
  WARNING: 'WARNING',
  CRITICAL: 'FAILING',
  UNKNOWN: 'UNKNOWN',
};

const stateOf = (status?: api.CheckStatus): string => (status ? checkStates[status] : 'NO_RESULT');

function Conditions({ of }: { of: Service['checks'][number] }): ReactNode {
  return conditionsOf(of).map(([label, value]) => (
    <Note key={label + value}>
      Expects {label}{' '}
      <code>
        <bdi>{value}</bdi>
      </code>
    </Note>
  ));
}

const Expiry = ({ at }: { at: string }): ReactNode => (
  <>
    Certificate valid until <time dateTime={at}>{calendarDate(at)}</time>
  </>
);

function Checks({ of }: { of: Service }): ReactNode {
  const { stale } = of.why;
  const isCurrent = !stale && of.status === 'RUNNING';
  const severityOf = (status?: api.CheckStatus): api.Severity =>
    isCurrent && status && status !== 'UNKNOWN' ? status : 'IDLE';
  return (
    <Table
      label="checks"
      rows={of.checks.map((check) => ({ check, result: of.checkResults.find(({ name }) => name === check.name) }))}
      id={({ check }) => check.name}
      empty={of.replica ? 'It has no checks.' : 'It has no checks, so muster cannot tell whether it works.'}
      columns={[
        {
          title: 'Check',
          cell: ({ check, result }) => (
            <>
              <b>
                <bdi>{check.name}</bdi>
              </b>
              <Note>{describeCheck(check, of)}</Note>
              <Conditions of={check} />
              <Note>{result?.certificateExpiresAt && <Expiry at={result.certificateExpiresAt} />}</Note>
            </>
          ),
        },
        {
          title: 'State',
          cell: ({ result }) => (
            <State of={{ state: stateOf(result?.status), severity: severityOf(result?.status), stale }} />
          ),
        },
        { title: 'Changed', cell: ({ result }) => result?.since && <Ago at={result.since} /> },
        { title: 'Interval', cell: ({ check }) => brief(check.interval) },
        {
          title: 'Last run',
          cell: ({ result }) => result?.at && <Ago at={result.at} />,
          note: ({ result }) => result?.duration && `Took ${responseTime(millisecondsOf(result.duration))}`,
        },
        {
          title: 'Last output',
          long: true,
          cell: ({ result }) => (
            <>
              {result?.warning && (
                <p>
                  <State of={{ state: 'WARNING', severity: 'WARNING' }} /> <bdi>{result.warning}</bdi>
                </p>
              )}
              {result?.output && <pre>{result.output}</pre>}
            </>
          ),
        },
      ]}
    />
  );
}
