import { type ReactNode, useDeferredValue, useState } from 'react';
import { addressOf, type Kind, type Line, projectOf } from '../line';
import { useCluster, useConsole } from '../context';
import { cores, counted, inCores, mebibytes } from '../format';
import { CopyMark } from '../project/originals';
import { prose } from '../prose';
import { Meter, Name, State } from './state';
import { type Column, Table } from './table';

export function AppName({ id }: { id: string }): ReactNode {
  const { cluster } = useConsole();
  return <Name kind="APP" id={id} name={cluster.lines.APP.get(id)?.name} />;
}

const name: Column<Line> = {
  title: 'Name',
  cell: (l) => (
    <>
      <Name kind={l.kind} id={l.id} name={l.name} />
      {l.kind === 'APP' && <CopyMark project={projectOf(l)} />}
    </>
  ),
};
const state: Column<Line> = { title: 'State', cell: (l) => <State of={l} /> };
const reason: Column<Line> = {
  title: 'Reason',
  long: true,
  cell: (l) => l.reason && <bdi className="clamp">{prose(l.reason)}</bdi>,
};
const machine: Column<Line> = { title: 'Machine', cell: (l) => l.nodeId && <Name kind="NODE" id={l.nodeId} /> };
const image: Column<Line> = { title: 'Image', wide: true, cell: (l) => <bdi className="clamp">{l.image}</bdi> };
const address: Column<Line> = { title: 'Address', wide: true, cell: addressOf };
const app: Column<Line> = { title: 'App', cell: (l) => l.appId && <AppName id={l.appId} /> };
const restarts: Column<Line> = { title: 'Restarts', wide: true, cell: (l) => l.count };
const release: Column<Line> = { title: 'Release', cell: (l) => l.release };

export const CPUMeter = ({ of }: { of: Line }): ReactNode => (
  <Meter used={of.cpuPercent} of={of.cpuCapacity} text={`${inCores(of.cpuPercent)} of ${cores(of.cpuCapacity)}`} />
);

export const MemoryMeter = ({ of }: { of: Line }): ReactNode => (
  <Meter
    used={of.memoryMb}
    of={of.memoryCapacityMb}
    text={`${mebibytes(of.memoryMb)} of ${mebibytes(of.memoryCapacityMb)}`}
  />
);

const columns: Record<Kind | 'REPLICA', Column<Line>[]> = {
  APP: [name, state, { title: 'Ready', cell: (l) => `${l.ready} of ${l.count}` }, release, image, reason],
  NODE: [
    name,
    state,
    { title: 'Instances', cell: (l) => l.count },
    { title: 'CPU reserved', cell: (l) => <CPUMeter of={l} /> },
    { title: 'Memory reserved', cell: (l) => <MemoryMeter of={l} /> },
    address,
    reason,
  ],
  INSTANCE: [name, state, machine, app, image, address, reason],
  SERVICE: [name, state, machine, app, address, restarts, reason],
  REPLICA: [name, state, release, machine, address, restarts, reason],
};

const withoutReason = new Map(Object.values(columns).map((all) => [all, all.filter((c) => c !== reason)]));

const pageSize = 25;

// The entry in the browser's history keeps the filters, so that Back restores them.
const remembered = (): Record<string, string> => (history.state as Record<string, string> | null) ?? {};

interface Props {
  kind: Kind;
  noun: string;
  where?: (line: Line) => boolean;
  replicas?: boolean;
  empty: ReactNode;
}

// Lines lists objects of one kind, the worst first, a page at a time.
export function Lines({ kind, noun, where, replicas, empty }: Props): ReactNode {
  const cluster = useCluster();
  const [typed, setTyped] = useState(remembered()[noun] ?? '');
  const [asked, setPage] = useState(0);
  const words = useDeferredValue(typed).toLowerCase().split(' ').filter(Boolean);
  const all = where ? cluster.all(kind).filter(where) : cluster.all(kind);
  const found = words.length > 0 ? all.filter((line) => words.every((w) => line.text.includes(w))) : all;
  const pages = Math.ceil(found.length / pageSize);
  const page = Math.max(Math.min(asked, pages - 1), 0);
  const rows = found.slice(page * pageSize, (page + 1) * pageSize);
  const ofKind = columns[replicas ? 'REPLICA' : kind];
  return (
    <>
      {(all.length > 10 || typed) && (
        <div className="row tools">
          <input
            type="search"
            aria-label={`Filter ${noun}s`}
            placeholder="Filter by name, state, machine or image"
            value={typed}
            onBlur={() => history.replaceState({ ...remembered(), [noun]: typed }, '')}
            onChange={(event) => {
              setTyped(event.target.value);
              setPage(0);
            }}
          />
          <span className="muted">{counted(found.length, noun)}</span>
          {pages > 1 && (
            <span className="row pager">
              <button aria-disabled={page === 0} onClick={() => setPage(Math.max(page - 1, 0))}>
                Previous
              </button>
              {page + 1} of {pages}
              <button aria-disabled={page === pages - 1} onClick={() => setPage(page + 1)}>
                Next
              </button>
            </span>
          )}
        </div>
      )}
      <Table
        label={`${noun}s`}
        columns={rows.some((line) => line.reason) ? ofKind : withoutReason.get(ofKind)!}
        rows={rows}
        id={(line) => line.id}
        empty={all.length > 0 ? 'Nothing matches the filter.' : empty}
      />
    </>
  );
}
