import { type ReactNode, useDeferredValue, useMemo, useState } from 'react';
import { addressOf, type Kind, type Line, projectOf } from '../line';
import { useCluster, useConsole } from '../context';
import { cores, counted, inCores, mebibytes } from '../format';
import { CopyMark } from '../project/originals';
import { prose } from '../prose';
import { Pager } from './pager';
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
const node: Column<Line> = { title: 'Node', cell: (l) => l.nodeId && <Name kind="NODE" id={l.nodeId} /> };
const image: Column<Line> = { title: 'Image', wide: true, cell: (l) => <bdi className="clamp">{l.image}</bdi> };
const address: Column<Line> = { title: 'Address', wide: true, cell: addressOf };
const app: Column<Line> = { title: 'App', cell: (l) => l.appId && <AppName id={l.appId} /> };
const restarts: Column<Line> = { title: 'Restarts', wide: true, cell: (l) => l.instanceId && l.count };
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
  INSTANCE: [name, state, node, app, image, address, reason],
  SERVICE: [name, state, { title: 'Endpoint', cell: addressOf }, node, app, restarts, reason],
  REPLICA: [name, state, release, node, address, restarts, reason],
};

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
  const hasReason = rows.some((line) => line.reason);
  const isOutside = kind === 'SERVICE' && rows.every((line) => !line.instanceId && !line.nodeId);
  const shown = useMemo(() => {
    const unused = isOutside ? [node, app, restarts] : [];
    return ofKind.filter((column) => (column === reason ? hasReason : !unused.includes(column)));
  }, [ofKind, hasReason, isOutside]);
  return (
    <>
      {(all.length > 10 || typed) && (
        <div className="row tools">
          <input
            type="search"
            aria-label={`Filter ${noun}s`}
            placeholder="Filter by name, state, node or image"
            value={typed}
            onBlur={() => history.replaceState({ ...remembered(), [noun]: typed }, '')}
            onChange={(event) => {
              setTyped(event.target.value);
              setPage(0);
            }}
          />
          <span className="muted">{counted(found.length, noun)}</span>
          <Pager page={page} pages={pages} onPrevious={() => setPage(page - 1)} onNext={() => setPage(page + 1)} />
        </div>
      )}
      <Table
        label={`${noun}s`}
        columns={shown}
        rows={rows}
        id={(line) => line.id}
        empty={all.length > 0 ? 'Nothing matches the filter.' : empty}
      />
    </>
  );
}
