import type { ReactNode } from 'react';
import { word } from '../format';
import * as api from '../operations';
import type { Concerns } from '../query';
import { useQuery } from '../query';
import { Action } from './action';
import { Code } from './copy';
import { Trouble } from './page';
import { State } from './state';
import { type Column, Table } from './table';

type Server = NonNullable<api.ServerListQuery['servers']>[number];

const severities = { CURRENT: 'OK', BEHIND: 'BUSY', FAILING: 'CRITICAL', UNREACHABLE: 'CRITICAL' } as const;

const columns: Column<Server>[] = [
  { title: 'Name', cell: (s) => <bdi className="name">{s.name}</bdi> },
  {
    title: 'State',
    cell: (s) => {
      const severity = s.status === 'CURRENT' && s.problems.length > 0 ? 'WARNING' : severities[s.status];
      return <State of={{ state: s.status, severity }} />;
    },
  },
  { title: 'Role', cell: (s) => word(s.role) },
  { title: 'Address', wide: true, cell: (s) => s.address },
  { title: 'Version', wide: true, cell: (s) => s.version + (s.upgradeNext ? ' (upgrade it next)' : '') },
  { title: 'Problems', cell: (s) => <bdi>{s.problems.join('; ')}</bdi> },
];

const remove: Column<Server> = {
  title: 'Actions',
  cell: (s) => (
    <Action
      label="Remove"
      about={`server ${s.name}`}
      look="small"
      op={api.RemoveServer}
      variables={{ name: s.name }}
      command={`muster server remove ${s.name}`}
      asks
    />
  ),
};

// The state of servers is not in the change log. A lost server changes the cluster's problems, so it shows at once. A
// server that catches up or loses its vote may change nothing else, so the list is also polled.
const concerns: Concerns = (update) => Boolean(update.why) || update.accessChanged;
const pollEvery = 2000;

// Servers lists the servers of the cluster as they are now.
export function Servers(): ReactNode {
  const loaded = useQuery(api.ServerList, {}, concerns, pollEvery);
  const all = loaded.data?.servers;
  if (!all) return <Trouble of={loaded} />;
  return (
    <>
      <Table label="servers" columns={all.length > 1 ? [...columns, remove] : columns} rows={all} id={(s) => s.name} />
      {all.length < 3 && (
        <>
          <p>With three servers, one takes over when another is lost. This prints the line that adds one:</p>
          <Code text="muster token create --server" />
        </>
      )}
    </>
  );
}
