import { Activity, Box } from 'lucide-react';
import { type ReactNode, useMemo } from 'react';
import type { Cluster } from '../cluster';
import { useCluster, useConsole } from '../context';
import { counted } from '../format';
import * as api from '../operations';
import { Counts, healthStates } from '../parts/counts';
import { None, Note, pathOf, Subject } from '../parts/resource';
import { State, Unchecked } from '../parts/state';
import { type Column, Table } from '../parts/table';
import { prose } from '../prose';
import { type Concerns, type Loaded, useCostlyQuery } from '../query';
import { href } from '../route';
import { describePlaces, firstCertificate, lastReport, passingTimes } from './checks';
import { describeExpiry } from './figures';
import { describeLength, formatUptime } from './periods';
import { GroupResponse } from './response';
import { UptimeBar, usePeriods } from './uptime';

type Group = NonNullable<api.ServiceGroupsQuery['serviceGroups']>['nodes'][number];

export const concernsGroups: Concerns = ({ updated, removed }) =>
  [...updated, ...removed].some(({ kind }) => kind === 'SERVICE' || kind === 'APP');

// History sends no events, so it is also read at this interval, in milliseconds.
export const historyEvery = 10_000;

export const useGroups = (variables: api.ServiceGroupsQueryVariables): Loaded<api.ServiceGroupsQuery> =>
  useCostlyQuery(api.ServiceGroups, variables, concernsGroups, historyEvery);

export const nameOfGroup = (group: api.GroupFragment): string => (group.project ? pathOf(group) : group.name);

// onlyService returns the id of the service of a group that is no app, and has only one.
const onlyService = ({ kind, counts, services }: api.GroupFragment): string | undefined =>
  kind === 'SERVICE' && counts.total === 1 ? services.nodes[0]?.id : undefined;

// countsOf returns the counts of a group, in which a service without checks is unchecked also in an instance. The
// server counts only external services as unchecked. members are the ids of the group's services.
export function countsOf({ counts }: api.GroupFragment, members: string[], { lines }: Cluster): api.CountsFragment {
  const inInstances = members.map((id) => lines.SERVICE.get(id)).filter((line) => line?.unchecked && line.instanceId);
  const moved = Math.min(inInstances.length, counts.ok);
  return { ...counts, ok: counts.ok - moved, unchecked: counts.unchecked + moved };
}

const idsOf = ({ services }: api.GroupFragment): string[] => services.nodes.map(({ id }) => id);

// GroupState shows the state of the app or the only service of a group, as their own pages do, or else its severity.
export function GroupState({ of }: { of: api.GroupFragment }): ReactNode {
  const cluster = useCluster();
  const { lines } = cluster;
  const { severity, removed } = of;
  const counts = countsOf(of, idsOf(of), cluster);
  if (removed) return <State of={{ state: 'REMOVED', severity }} />;
  if (severity === 'OK' && counts.ok === 0 && counts.unchecked > 0) return <Unchecked />;
  const name = nameOfGroup(of).toLowerCase();
  const subject =
    of.kind === 'APP'
      ? lines.APP.all().find((app) => app.name.toLowerCase() === name)
      : lines.SERVICE.get(onlyService(of) ?? '');
  return <State of={subject?.severity === severity ? subject : { state: healthStates[severity], severity }} />;
}

function GroupName({ of }: { of: Group }): ReactNode {
  const cluster = useCluster();
  const only = onlyService(of);
  const reason = prose(of.reason);
  return (
    <Subject
      icon={of.kind === 'APP' ? Box : Activity}
      name={<a href={only ? href('services', only) : href('groups', of.id)}>{nameOfGroup(of)}</a>}
      note={
        <>
          <bdi className="clamp">{describeMembers(of, cluster)}</bdi>
          {reason && <bdi className="clamp group-reason">{reason}</bdi>}
          <CertificateMark of={of} />
        </>
      }
    />
  );
}

function describeMembers({ kind, counts: { total }, services }: Group, { lines }: Cluster): string {
  if (kind === 'APP') return `App with ${counted(total, 'replica')}`;
  const endpointOf = ({ id }: { id: string }): string => lines.SERVICE.get(id)?.address ?? '';
  const isListed = total <= 2 && services.nodes.filter(endpointOf).length === total;
  return isListed ? describePlaces(services.nodes, endpointOf) : counted(total, 'service');
}

// CertificateMark shows a certificate of which the server warns. Such a warning leaves the group healthy.
function CertificateMark({ of }: { of: Group }): ReactNode {
  const { cluster } = useConsole();
  const certificate = firstCertificate(of.services.nodes);
  if (!certificate?.hasWarning) return null;
  return <span className="state warning certificate">Certificate {describeExpiry(certificate, cluster.now())}</span>;
}

function GroupCounts({ of }: { of: Group }): ReactNode {
  const counts = countsOf(of, idsOf(of), useCluster());
  return <Note>{counts.ok < counts.total && counts.total > 1 && <Counts of={counts} />}</Note>;
}

// The bar of a young group covers less than the requested days, so each bar states its own length.
function GroupHistory({ of }: { of: api.PeriodsFragment }): ReactNode {
  const periods = usePeriods(of);
  return (
    <>
      <UptimeBar of={periods} />
      <Note>{describeLength(periods)}</Note>
    </>
  );
}

// allServices returns the services of a group, or none if the query has only some of them.
const allServices = ({ services, counts }: Group): api.ProbedFragment[] =>
  services.nodes.length < counts.total ? [] : services.nodes;

const response: Column<Group> = { title: 'Response', cell: (group) => <GroupResponse of={allServices(group)} /> };

const allColumns: Column<Group>[] = [
  { title: 'Name', cell: (group) => <GroupName of={group} /> },
  {
    title: 'State',
    cell: (group) => (
      <>
        <GroupState of={group} />
        <GroupCounts of={group} />
      </>
    ),
  },
  response,
  {
    title: 'History',
    long: true,
    cell: ({ uptime }) => (uptime ? <GroupHistory of={uptime} /> : <None text="No history" />),
  },
  {
    title: 'Uptime',
    cell: ({ uptime }) =>
      uptime && (
        <>
          <b>{formatUptime(uptime.percent)}</b>
          <Note>{uptime.outageCount > 0 && counted(uptime.outageCount, 'outage')}</Note>
        </>
      ),
  },
];

export function GroupTable({ rows, empty }: { rows: Group[]; empty: ReactNode }): ReactNode {
  const services = rows.flatMap(allServices);
  const hasResponse = passingTimes(services).length > 0 || lastReport(services) !== undefined;
  const columns = useMemo(() => allColumns.filter((column) => hasResponse || column !== response), [hasResponse]);
  return (
    <Table
      label="groups of services"
      look="groups"
      columns={columns}
      rows={rows}
      id={(group) => group.id}
      empty={empty}
    />
  );
}
