import { Activity, Box } from 'lucide-react';
import { type ReactNode, useMemo } from 'react';
import { useCluster } from '../context';
import { counted } from '../format';
import * as api from '../operations';
import { Counts, healthStates } from '../parts/counts';
import { None, Note, pathOf, Subject } from '../parts/resource';
import { State, Unchecked } from '../parts/state';
import { type Column, Table } from '../parts/table';
import { prose } from '../prose';
import { type Concerns, type Loaded, useCostlyQuery } from '../query';
import { href } from '../route';
import '../styles/services.css';
import { describeLength, formatUptime } from './periods';
import { GroupResponseTime } from './response';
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

// GroupState shows the state of the app or the only service of a group, as their own pages do, or else its severity.
export function GroupState({ of }: { of: api.GroupFragment }): ReactNode {
  const { lines } = useCluster();
  const { severity, counts, removed } = of;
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
  const { lines } = useCluster();
  const only = onlyService(of);
  const addresses = of.services.nodes.map(({ id }) => lines.SERVICE.get(id)?.address).filter(Boolean);
  const places = addresses.length === of.counts.total ? addresses.join(', ') : counted(of.counts.total, 'service');
  const note = of.kind === 'APP' ? `App with ${counted(of.counts.total, 'replica')}` : places;
  return (
    <Subject
      icon={of.kind === 'APP' ? Box : Activity}
      name={<a href={only ? href('services', only) : href('groups', of.id)}>{nameOfGroup(of)}</a>}
      note={<span className="clamp">{prose(of.reason) || note}</span>}
    />
  );
}

function GroupHistory({ of, days }: { of: api.PeriodsFragment; days: number }): ReactNode {
  const periods = usePeriods(of);
  const isShorter = periods.unit !== 'day' || periods.all.length < days;
  return (
    <>
      <UptimeBar of={periods} />
      <Note>{isShorter && describeLength(periods)}</Note>
    </>
  );
}

const response: Column<Group> = { title: 'Response', cell: (group) => <GroupResponseTime of={group.timed} /> };

const columnsFor = (days: number): Column<Group>[] => [
  { title: 'Name', cell: (group) => <GroupName of={group} /> },
  {
    title: 'State',
    cell: (group) => (
      <>
        <GroupState of={group} />
        <Note>{group.counts.ok < group.counts.total && group.counts.total > 1 && <Counts of={group.counts} />}</Note>
      </>
    ),
  },
  response,
  {
    title: `Last ${days} days`,
    long: true,
    cell: ({ uptime }) => (uptime ? <GroupHistory of={uptime} days={days} /> : <None text="No history" />),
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

export function GroupTable({ rows, days, empty }: { rows: Group[]; days: number; empty: ReactNode }): ReactNode {
  const isTimed = rows.some(({ timed }) =>
    timed.nodes.some(({ checkResults }) => checkResults.some((r) => r.duration)),
  );
  const columns = useMemo(() => columnsFor(days).filter((column) => isTimed || column !== response), [days, isTimed]);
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
