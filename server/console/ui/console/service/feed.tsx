import { Radio } from 'lucide-react';
import type { ReactNode } from 'react';
import * as api from '../operations';
import { Empty } from '../parts/card';
import { Copy } from '../parts/copy';
import { Labels, Trouble } from '../parts/page';
import { Buttons, None, useFilter } from '../parts/resource';
import { Name } from '../parts/state';
import { type Column, Table } from '../parts/table';
import { Time } from '../parts/time';
import { ofKinds, useCostlyQuery } from '../query';

type Entry = api.FeedEntryFragment;

function endpointOf({ address, port }: Entry): string {
  if (!port) return address;
  return address.includes(':') ? `[${address}]:${port}` : `${address}:${port}`;
}

function Owners({ own, owners }: Pick<Entry, 'own' | 'owners'>): ReactNode {
  if (!own) return <None text="Another publisher, unchecked" />;
  return (
    <span className="counts">
      {owners.map((id) =>
        id === 'manual' ? <None key={id} text="By hand, unchecked" /> : <Name key={id} kind="SERVICE" id={id} />,
      )}
    </span>
  );
}

const source: Column<Entry> = { title: 'Source', cell: (entry) => <Owners own={entry.own} owners={entry.owners} /> };

const columns: Column<Entry>[] = [
  {
    title: 'DNS name',
    cell: (entry) => <code>{entry.dnsName}</code>,
    note: (entry) => entry.stale && 'Stale: the server cannot tell whether it works',
  },
  { title: 'Endpoint', cell: endpointOf },
  { title: 'Protocol', cell: (entry) => entry.protocol },
  { title: 'Priority', cell: (entry) => entry.priority },
  {
    title: 'Annotations',
    cell: ({ annotations }) => annotations && Object.keys(annotations).length > 0 && <Labels of={annotations} />,
  },
  source,
  {
    title: 'Actions',
    cell: ({ dnsName }) => (
      <Buttons>
        <Copy text={() => dnsName} what={dnsName} />
      </Buttons>
    ),
  },
];

export const ownEntryColumns = columns.filter((column) => column !== source);

function searchedText(entry: Entry): string {
  const annotations = Object.entries(entry.annotations ?? {}).map((pair) => pair.join('='));
  return [entry.dnsName, endpointOf(entry), entry.protocol, ...entry.owners, ...annotations].join(' ');
}

const byName = (a: Entry, b: Entry): number => Number(a.dnsName > b.dnsName) - Number(a.dnsName < b.dnsName);

// Feed lists the entries of the discovery feed.
export function Feed(): ReactNode {
  const loaded = useCostlyQuery(api.Feed, {}, ofKinds('REGISTRATION', 'CLUSTER'), 60_000);
  const feed = loaded.data?.registrations;
  const entries = [...(feed?.entries ?? [])].sort(byName);
  const { box, table } = useFilter('entries', entries, searchedText, 'Filter by name, address or role=primary');
  if (!feed) return <Trouble of={loaded} />;
  return (
    <>
      <Trouble of={loaded} />
      {!feed.complete && (
        <p className="banner">
          The feed is unreachable. Entries of other publishers are those of <Time at={feed.asOf} />.
        </p>
      )}
      <div className="row tools">
        {box}
        <span className="muted">
          A server with <code>--dns-listen</code> answers these names.
        </span>
      </div>
      <Table
        columns={columns}
        id={(entry) => entry.key}
        empty={
          <Empty icon={Radio} title="The discovery feed is empty">
            It lists the addresses of healthy services, for DNS, load balancers and Prometheus.
          </Empty>
        }
        {...table}
      />
    </>
  );
}
