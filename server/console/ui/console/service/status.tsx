import { Activity } from 'lucide-react';
import { type ReactNode, useState } from 'react';
import { useCluster } from '../context';
import { counted, word } from '../format';
import { parseSearch } from '../labels';
import type { CountsFragment, Severity } from '../operations';
import { Empty } from '../parts/card';
import { healthStates } from '../parts/counts';
import { Lines } from '../parts/lines';
import { Trouble } from '../parts/page';
import { Pager } from '../parts/pager';
import { Check, Options, SearchBox } from '../parts/resource';
import { setParam, useRoute, useTypedParam } from '../route';
import { GroupTable, useGroups } from './groups';

const pageSize = 25;
const periods = [90, 30, 7];
const severities = Object.keys(healthStates) as Severity[];

// Status lists the groups of services, the worst first, a page at a time. The address has its filters.
export function Status(): ReactNode {
  const { params } = useRoute();
  const [typed, setTyped] = useTypedParam('search');
  const days = periods.find((period) => String(period) === params.get('days')) ?? periods[0]!;
  const severity = severities.find((each) => each === params.get('severity'));
  const search = params.get('search')?.trim();
  const { selector } = parseSearch(search ?? '');
  const filter = {
    search: selector ? undefined : search,
    severity: severity && [severity],
    withRemoved: params.has('removed'),
  };
  const filterKey = JSON.stringify(filter);
  const [position, setPosition] = useState({ filterKey, cursors: [] as string[] });
  if (position.filterKey !== filterKey) setPosition({ filterKey, cursors: [] });
  const { cursors } = position;
  const loaded = useGroups({ filter, days, first: pageSize, after: cursors.at(-1) });
  const { serviceGroups: groups, all } = loaded.data ?? {};
  if (!groups || !all) return <Trouble of={loaded} />;

  const searchBox = (
    <SearchBox label="Filter by name" placeholder="Filter by name or team=shop" value={typed} onChange={setTyped} />
  );
  // Labels belong to services, and the services of one group may have different ones.
  if (selector) {
    return (
      <>
        <Trouble of={loaded} />
        <div className="row tools status-tools">{searchBox}</div>
        <Lines kind="SERVICE" noun="service" search={search} empty="There are no services." />
      </>
    );
  }

  const { hasNextPage, endCursor } = groups.pageInfo;
  const page = cursors.length;
  const turnPage = (): void => {
    if (endCursor && !loaded.outdated) setPosition({ filterKey, cursors: [...cursors, endCursor] });
  };
  return (
    <>
      <Trouble of={loaded} />
      <div className="row tools status-tools">
        {searchBox}
        <SeverityFilter counts={all.counts} chosen={severity} />
        <Check
          label="Show removed"
          checked={filter.withRemoved}
          onChange={(event) => setParam('removed', event.target.checked ? 'yes' : '')}
        />
        <select aria-label="Period" value={days} onChange={(event) => setParam('days', event.target.value)}>
          <Options of={periods.map((period) => [period, `${period} days`])} />
        </select>
      </div>
      {(hasNextPage || page > 0) && (
        <div className="row tools">
          <span className="muted">{counted(groups.totalCount, 'group')}</span>
          <Pager
            page={page}
            pages={hasNextPage ? Math.max(Math.ceil(groups.totalCount / pageSize), page + 2) : page + 1}
            onPrevious={() => setPosition({ filterKey, cursors: cursors.slice(0, -1) })}
            onNext={turnPage}
          />
        </div>
      )}
      <GroupTable rows={groups.nodes} empty={all.counts.total > 0 ? 'Nothing matches the filter.' : noServices} />
    </>
  );
}

const noServices = (
  <Empty icon={Activity} title="No services yet">
    Register a program that you already run, inside muster or outside. muster checks it, records its uptime, and tells
    load balancers whether it works.
  </Empty>
);

function SeverityFilter({ counts, chosen }: { counts: CountsFragment; chosen?: Severity }): ReactNode {
  const countOf = (severity: Severity): number =>
    severity === 'OK' ? counts.ok + counts.unchecked : counts[severity.toLowerCase() as Lowercase<Severity>];
  const hasUnchecked = useCluster()
    .all('SERVICE')
    .some((line) => line.unchecked);
  const offered = severities.filter((severity) => severity === chosen || countOf(severity) > 0);
  return (
    <div className="row severity-filter" role="group" aria-label="Filter by state">
      <button aria-pressed={!chosen} onClick={() => setParam('severity', '')}>
        All {counts.total}
      </button>
      {offered.map((severity) => (
        <button key={severity} aria-pressed={severity === chosen} onClick={() => setParam('severity', severity)}>
          <span className={`state ${severity.toLowerCase()}`}>
            {countOf(severity)} {word(healthStates[severity]).toLowerCase()}
            {severity === 'OK' && hasUnchecked && ' or unchecked'}
          </span>
        </button>
      ))}
    </div>
  );
}
