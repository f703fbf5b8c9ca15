import { CalendarCheck } from 'lucide-react';
import { type KeyboardEvent, type PointerEvent, type ReactNode, useMemo, useState } from 'react';
import { useConsole } from '../context';
import { counted } from '../format';
import type { HistoryFragment, PeriodsFragment, Severity } from '../operations';
import { Card } from '../parts/card';
import { Facts } from '../parts/page';
import { State } from '../parts/state';
import { type Column, Table } from '../parts/table';
import { Time } from '../parts/time';
import { inPastTense, prose } from '../prose';
import { describeLength, formatUptime, nonzero, type Period, type Periods, periodsOf } from './periods';

export function usePeriods(uptime: PeriodsFragment): Periods {
  const { cluster } = useConsole();
  return useMemo(() => periodsOf(uptime, cluster.now()), [uptime, cluster]);
}

// The height of a period differs too, for readers who cannot tell the colours.
const heights: Record<Severity, number> = { IDLE: 5, BUSY: 5, OK: 7, WARNING: 8.5, CRITICAL: 10 };

// Marks draws one path for each severity: a list has thousands of periods.
function Marks({ periods, chosen }: { periods: Period[]; chosen?: number }): ReactNode {
  const gap = Math.min(0.28, periods.length / 120);
  const mark = ({ severity }: Period, k: number): string => `M${k + gap / 2} 10v-${heights[severity]}h${1 - gap}V10z`;
  const outline = (severity: string): string =>
    periods.map((period, k) => (period.severity === severity ? mark(period, k) : '')).join('');
  return (
    <svg viewBox={`0 0 ${periods.length} 10`} preserveAspectRatio="none" aria-hidden>
      {[...new Set(periods.map((period) => period.severity))].map((severity) => (
        <path key={severity} className={severity.toLowerCase()} d={outline(severity)} />
      ))}
      {chosen !== undefined && <rect x={chosen} width={1} height={10} />}
    </svg>
  );
}

// UptimeBar shows each period, and describes the one under the pointer. With `focusable`, arrow keys choose one too.
export function UptimeBar({ of, focusable }: { of: Periods; focusable?: boolean }): ReactNode {
  const { all: periods, unit } = of;
  const [chosen, setChosen] = useState<number>();
  const last = periods.length - 1;
  const current = Math.min(chosen ?? last, last);
  const choose = (index: number): void => setChosen(Math.max(0, Math.min(index, last)));
  const chooseByPointer = (event: PointerEvent): void => {
    const { left, width } = event.currentTarget.getBoundingClientRect();
    choose(Math.floor(((event.clientX - left) / width) * periods.length));
  };
  const chooseByKey = (event: KeyboardEvent): void => {
    const index = { ArrowLeft: current - 1, ArrowRight: current + 1, Home: 0, End: last }[event.key];
    if (index === undefined || event.altKey) return;
    event.preventDefault();
    choose(index);
  };
  const text = periods[current]!.describe();
  const slider = {
    role: 'slider',
    tabIndex: 0,
    'aria-label': `Uptime by ${unit}`,
    'aria-valuemin': 0,
    'aria-valuemax': last,
    'aria-valuenow': current,
    'aria-valuetext': text,
    onKeyDown: chooseByKey,
    onFocus: () => choose(current),
    onBlur: () => setChosen(undefined),
  };
  const withDowntime = periods.filter((period) => period.hasDowntime).length;
  const image = { role: 'img', 'aria-label': `Downtime in ${withDowntime} of ${counted(periods.length, unit)}` };
  const share = last > 0 ? (100 * current) / last : 50;
  return (
    <div
      className="uptime-bar"
      {...(focusable ? slider : image)}
      onPointerDown={chooseByPointer}
      onPointerMove={chooseByPointer}
      onPointerLeave={() => setChosen(undefined)}
    >
      <Marks periods={periods} chosen={chosen} />
      {chosen !== undefined && <span style={{ left: `${share}%`, translate: `-${share}%` }}>{text}</span>}
    </div>
  );
}

const outageColumns: Column<HistoryFragment['outages'][number]>[] = [
  { title: 'Outage began', cell: (outage) => <Time at={outage.beganAt} /> },
  {
    title: 'Ended',
    cell: ({ endedAt }) =>
      endedAt ? <Time at={endedAt} /> : <State of={{ state: 'NOT_YET', severity: 'CRITICAL' }} />,
  },
  { title: 'Duration', cell: (outage) => nonzero(outage.duration) || 'under 1s' },
  {
    title: 'Cause',
    long: true,
    cell: ({ endedAt, reason }) => <bdi>{endedAt ? inPastTense(prose(reason)) : prose(reason)}</bdi>,
  },
];

const firstOutages = 5;

// UptimeCard shows the periods and the outages of a group.
export function UptimeCard({ of, hint }: { of: HistoryFragment; hint?: ReactNode }): ReactNode {
  const [showsAll, setShowsAll] = useState(false);
  const outages = showsAll ? of.outages : of.outages.slice(0, firstOutages);
  const periods = usePeriods(of);
  const isByDay = periods.unit === 'day';
  const unlisted = of.outageCount - of.outages.length;
  return (
    <Card
      icon={CalendarCheck}
      title="Uptime"
      hint={hint}
      actions={<b className="uptime-total">{formatUptime(of.percent)}</b>}
    >
      <UptimeBar of={periods} focusable />
      <small className="muted uptime-axis">
        <span>
          {describeLength(periods)}
          {isByDay && ', in UTC'}
        </span>
        <span>{isByDay ? 'Today' : 'Now'}</span>
      </small>
      <Facts
        of={{
          Outages: of.outageCount || 'None',
          'Not listed': unlisted > 0 && counted(unlisted, 'short outage'),
          Downtime: nonzero(of.down),
          'Stopped, starting or in maintenance': nonzero(of.idle),
          'Not observed': nonzero(of.unobserved),
          Since: <Time at={of.since} />,
        }}
      />
      {outages.length > 0 && (
        <Table
          label="outages"
          columns={outageColumns}
          rows={outages}
          id={(outage) => String(outages.indexOf(outage))}
          more={outages.length < of.outages.length ? () => setShowsAll(true) : undefined}
        />
      )}
    </Card>
  );
}
