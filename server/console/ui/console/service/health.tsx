import { HeartPulse, Radio } from 'lucide-react';
import type { ReactNode } from 'react';
import { useConsole } from '../context';
import { calendarDate, millisecondsOf, responseTime, sentence, shownCommand } from '../format';
import type * as api from '../operations';
import { Card } from '../parts/card';
import { healthStates } from '../parts/counts';
import { brief, Note } from '../parts/resource';
import { State } from '../parts/state';
import { Table } from '../parts/table';
import { Ago } from '../parts/time';
import { prose } from '../prose';
import { href } from '../route';
import type { Service } from './draft';
import { ownEntryColumns } from './feed';
import { GroupState, nameOfGroup } from './groups';
import { ResponseTimes } from './response';
import { UptimeCard } from './uptime';

// Health shows the checks of a service, the uptime of its group, and its entries in the discovery feed.
export function Health({ of }: { of: Service }): ReactNode {
  const { group } = of;
  const { at } = useConsole();
  const isTimed = !at && of.address !== '' && of.status !== 'REMOVED' && of.checks.some(({ kind }) => kind !== 'TTL');
  const isPublished = of.registerWhenStable.length > 0 || of.entries.length > 0;
  return (
    <div className="service-health">
      <Card icon={HeartPulse} title="Checks">
        <Checks of={of} />
      </Card>
      {group?.uptime && <UptimeCard of={group.uptime} hint={describeGroup(group, of)} />}
      {isTimed && <ResponseTimes of={of} />}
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

function describeCheck(check: Service['checks'][number], { address, port: servicePort }: Service): string {
  const port = `port ${check.port || servicePort}`;
  switch (check.kind) {
    case 'HTTP':
      return `${check.tls ? 'HTTPS' : 'HTTP'} ${check.method && `${check.method} `}${check.path || '/'} at ${port}`;
    case 'GRPC':
      return `gRPC ${check.grpcService} at ${port}`;
    case 'TCP':
      return `${check.tls && address ? 'TLS' : 'TCP'} at ${port}`;
    case 'DNS':
      return `DNS ${check.record || 'A'} of ${check.query} at port ${check.port || servicePort || 53}`;
    case 'PING':
      return 'Ping';
    case 'TTL':
      return 'TTL: the service reports';
    default:
      return `Command: ${shownCommand(check.command)}`;
  }
}

const Expiry = ({ at }: { at: string }): ReactNode => (
  <>
    Certificate valid until <time dateTime={at}>{calendarDate(at)}</time>
  </>
);

function stateOf(status?: api.CheckStatus): string {
  if (!status) return 'NO_RESULT';
  return status === 'UNKNOWN' ? status : healthStates[status];
}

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
      empty={of.address ? 'It has no checks, so muster cannot tell whether it works.' : 'It has no checks.'}
      columns={[
        {
          title: 'Check',
          cell: ({ check, result }) => (
            <>
              <b>
                <bdi>{check.name}</bdi>
              </b>
              <Note>{describeCheck(check, of)}</Note>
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
          cell: ({ result }) => (
            <>
              {result?.at && <Ago at={result.at} />}
              <Note>{result?.duration && `Took ${responseTime(millisecondsOf(result.duration))}`}</Note>
            </>
          ),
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
