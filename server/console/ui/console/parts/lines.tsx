import { type ReactNode, useDeferredValue, useMemo, useState } from 'react';
import { addressOf, type Kind, type Line, projectOf } from '../line';
import { useCluster, useConsole } from '../context';
import { cores, counted, inCores, mebibytes } from '../format';
import { hasLabels, parseSearch, useLabels, useSelected } from '../labels';
import { CopyMark } from '../project/originals';
import { prose } from '../prose';
import { Labels, Trouble } from './page';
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
// The state already says that an object is well.
const reasonOf = (l: Line): string => (l.severity === 'OK' && l.kind !== 'APP' ? '' : l.reason);
const reason: Column<Line> = {
  title: 'Reason',
  long: true,
  cell: (l) => reasonOf(l) && <bdi className="clamp">{prose(l.reason)}</bdi>,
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

const mostLabels = 4;

function FirstLabels({ of }: { of?: Record<string, string> }): ReactNode {
  const all = Object.entries(of ?? {});
  return (
    all.length > 0 && (
      <div className="row-labels">
        <Labels of={Object.fromEntries(all.slice(0, mostLabels))} />
        {all.length > mostLabels && <span className="muted">and {all.length - mostLabels} more</span>}
      </div>
    )
  );
}

// sharedNames returns the names of a page's instances that another instance has too. Replicas differ by their app.
function sharedNames(rows: Line[], all: readonly Line[]): string[] {
  const isPlain = (line: Line): boolean => line.kind === 'INSTANCE' && !line.appId;
  const counts = new Map(rows.filter(isPlain).map((line) => [line.name, 0]));
  if (counts.size === 0) return [];
  for (const line of all) {
    if (counts.has(line.name) && isPlain(line)) counts.set(line.name, counts.get(line.name)! + 1);
  }
  return [...counts].filter(([, count]) => count > 1).map(([shared]) => shared);
}

const pageSize = 25;

// The entry in the browser's history keeps the filters, so that Back restores them.
const remembered = (): Record<string, string> => (history.state as Record<string, string> | null) ?? {};

interface Props {
  kind: Kind;
  noun: string;
  where?: (line: Line) => boolean;
  replicas?: boolean;
  search?: string; // replaces the list's own filter
  empty: ReactNode;
}

// Lines lists objects of one kind, the worst first, a page at a time.
export function Lines({ kind, noun, where, replicas, search, empty }: Props): ReactNode {
  const cluster = useCluster();
  const [typed, setTyped] = useState(remembered()[noun] ?? '');
  const [asked, setPage] = useState(0);
  const { words, selector } = parseSearch(useDeferredValue(search ?? typed));
  const selected = useSelected(kind, selector);
  const all = where ? cluster.all(kind).filter(where) : cluster.all(kind);
  const matches = (line: Line): boolean =>
    words.every((w) => line.text.includes(w)) && (!selector || Boolean(selected.data?.has(line.id)));
  const found = words.length > 0 || selector ? all.filter(matches) : all;
  const pages = Math.ceil(found.length / pageSize);
  const page = Math.max(Math.min(asked, pages - 1), 0);
  const rows = found.slice(page * pageSize, (page + 1) * pageSize);
  const ofKind = columns[replicas ? 'REPLICA' : kind];
  const hasReason = rows.some(reasonOf);
  const isOutside = kind === 'SERVICE' && rows.every((line) => !line.instanceId && !line.nodeId);
  const labels = useLabels(kind, rows);
  const shared = sharedNames(rows, all).join('\n'); // a text, so that the columns stay the same objects
  const shown = useMemo(() => {
    const nameWithId: Column<Line> = { ...name, note: (l) => shared.split('\n').includes(l.name) && l.id };
    const unused = isOutside ? [node, app, restarts] : [];
    const labelColumn: Column<Line> = { title: 'Labels', cell: (l) => <FirstLabels of={labels.get(l.id)} /> };
    return [
      nameWithId,
      ...ofKind.filter((column) => ![name, reason, ...unused].includes(column)),
      ...(labels.size > 0 ? [labelColumn] : []),
      ...(hasReason ? [reason] : []),
    ];
  }, [ofKind, hasReason, isOutside, labels, shared]);
  const noMatch = selector && !hasLabels(kind) ? 'To filter by label, open Instances.' : 'Nothing matches the filter.';
  const hasFilter = search === undefined && (all.length > 10 || labels.size > 0 || typed !== '');
  return (
    <>
      {(hasFilter || pages > 1) && (
        <div className="row tools">
          {hasFilter && (
            <input
              type="search"
              aria-label={`Filter ${noun}s`}
              placeholder={
                hasLabels(kind) ? 'Filter by name, state, node or team=shop' : 'Filter by name, state or image'
              }
              value={typed}
              onBlur={() => history.replaceState({ ...remembered(), [noun]: typed }, '')}
              onChange={(event) => {
                setTyped(event.target.value);
                setPage(0);
              }}
            />
          )}
          <span className="muted">{counted(found.length, noun)}</span>
          <Pager page={page} pages={pages} onPrevious={() => setPage(page - 1)} onNext={() => setPage(page + 1)} />
        </div>
      )}
      {selector && <Trouble of={selected} />}
      <Table
        label={`${noun}s`}
        columns={shown}
        rows={selector && !selected.data ? undefined : rows}
        id={(line) => line.id}
        empty={all.length > 0 ? noMatch : empty}
      />
    </>
  );
}
