import { Activity, Box } from 'lucide-react';
import { type ReactNode, useMemo } from 'react';
import { useCluster } from '../context';
import { counted } from '../format';
import * as api from '../operations';
import { Counts } from '../parts/counts';
import { None, Note, pathOf, Subject } from '../parts/resource';
import { State } from '../parts/state';
import { type Column, Table } from '../parts/table';
import { prose } from '../prose';
import { type Concerns, type Loaded, useCostlyQuery } from '../query';
import { href } from '../route';
import '../styles/services.css';
import { formatUptime, UptimeBar } from './uptime';

type Group = NonNullable<api.ServiceGroupsQuery['serviceGroups']>['nodes'][number];

export const groupStates: Record<api.Severity, string> = {
  CRITICAL: 'DOWN',
  WARNING: 'DEGRADED',
  BUSY: 'BUSY',
  OK: 'UP',
  IDLE: 'IDLE',
};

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

export function GroupState({ of }: { of: api.GroupFragment }): ReactNode {
  const { severity, counts, removed } = of;
  const only = useCluster().lines.SERVICE.get(onlyService(of) ?? '');
  if (removed) return <State of={{ state: 'REMOVED', severity }} />;
  if (severity === 'IDLE' && only?.severity === severity) return <State of={only} />;
  const isUnchecked = severity === 'OK' && counts.ok === 0 && counts.unchecked > 0;
  if (isUnchecked) return <span className="state">Unchecked</span>;
  return <State of={{ state: groupStates[severity], severity }} />;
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

const columnsFor = (days: number): Column<Group>[] => [
  { title: 'Name', cell: (group) => <GroupName of={group} /> },
  { title: 'State', cell: (group) => <GroupState of={group} /> },
  { title: 'Services', cell: (group) => <Counts of={group.counts} /> },
  {
    title: `Last ${days} days`,
    long: true,
    cell: ({ uptime }) => (uptime ? <UptimeBar days={uptime.days} /> : <None text="No history" />),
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
  const columns = useMemo(() => columnsFor(days), [days]);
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
