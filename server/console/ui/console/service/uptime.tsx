import { CalendarCheck } from 'lucide-react';
import { type KeyboardEvent, type PointerEvent, type ReactNode, useState } from 'react';
import { counted } from '../format';
import type { DayFragment, HistoryFragment, Severity } from '../operations';
import { Card } from '../parts/card';
import { Facts } from '../parts/page';
import { brief } from '../parts/resource';
import { State } from '../parts/state';
import { type Column, Table } from '../parts/table';
import { Time } from '../parts/time';
import { inPastTense, prose } from '../prose';

const roundedDown = new Intl.NumberFormat('en', { maximumFractionDigits: 2, roundingMode: 'floor' });

// formatUptime rounds down, so that 100 % means no downtime.
export const formatUptime = (percent?: number | null): string =>
  typeof percent === 'number' ? `${roundedDown.format(percent)} %` : 'No data';

const calendarDay = new Intl.DateTimeFormat(undefined, { month: 'short', day: 'numeric', timeZone: 'UTC' });

const nonzero = (duration: string): string => (duration === '0s' ? '' : brief(duration));

function describeDay({ date, percent, down, unobserved }: DayFragment): string {
  const parts = [
    `${calendarDay.format(new Date(date))}: ${formatUptime(percent)}`,
    nonzero(down) && `down for ${brief(down)}`,
    nonzero(unobserved) && `not observed for ${brief(unobserved)}`,
  ];
  return parts.filter(Boolean).join(', ');
}

// The height of a day differs too, for readers who cannot tell the colours.
const heights: Record<Severity, number> = { IDLE: 5, BUSY: 5, OK: 7, WARNING: 8.5, CRITICAL: 10 };

// Days draws one path for each severity: a list has thousands of days.
function Days({ days, chosen }: { days: DayFragment[]; chosen?: number }): ReactNode {
  const outline = (severity: string): string =>
    days
      .map((day, k) => (day.severity === severity ? `M${k + 0.14} 10v-${heights[day.severity]}h.72V10z` : ''))
      .join('');
  return (
    <svg viewBox={`0 0 ${days.length} 10`} preserveAspectRatio="none" aria-hidden>
      {[...new Set(days.map((day) => day.severity))].map((severity) => (
        <path key={severity} className={severity.toLowerCase()} d={outline(severity)} />
      ))}
      {chosen !== undefined && <rect x={chosen} width={1} height={10} />}
    </svg>
  );
}

// UptimeBar shows each day, and the figures of the one under the pointer. With `focusable`, arrow keys choose one too.
export function UptimeBar({ days, focusable }: { days: DayFragment[]; focusable?: boolean }): ReactNode {
  const [chosen, setChosen] = useState<number>();
  const last = days.length - 1;
  const current = Math.min(chosen ?? last, last);
  const choose = (day: number): void => setChosen(Math.max(0, Math.min(day, last)));
  const chooseByPointer = (event: PointerEvent): void => {
    const { left, width } = event.currentTarget.getBoundingClientRect();
    choose(Math.floor(((event.clientX - left) / width) * days.length));
  };
  const chooseByKey = (event: KeyboardEvent): void => {
    const day = { ArrowLeft: current - 1, ArrowRight: current + 1, Home: 0, End: last }[event.key];
    if (day === undefined || event.altKey) return;
    event.preventDefault();
    choose(day);
  };
  const text = describeDay(days[current]!);
  const slider = {
    role: 'slider',
    tabIndex: 0,
    'aria-label': 'Uptime by day',
    'aria-valuemin': 0,
    'aria-valuemax': last,
    'aria-valuenow': current,
    'aria-valuetext': text,
    onKeyDown: chooseByKey,
    onFocus: () => choose(current),
    onBlur: () => setChosen(undefined),
  };
  const badDays = days.filter((day) => nonzero(day.down)).length;
  const image = { role: 'img', 'aria-label': `Downtime on ${badDays} of the last ${days.length} days` };
  const share = (100 * current) / last;
  return (
    <div
      className="uptime-bar"
      {...(focusable ? slider : image)}
      onPointerDown={chooseByPointer}
      onPointerMove={chooseByPointer}
      onPointerLeave={() => setChosen(undefined)}
    >
      <Days days={days} chosen={chosen} />
      {chosen !== undefined && <span style={{ left: `${share}%`, translate: `-${share}%` }}>{text}</span>}
    </div>
  );
}

const outageColumns: Column<HistoryFragment['outages'][number]>[] = [
  { title: 'Outage began', cell: (outage) => <Time at={outage.beganAt} /> },
  {
    title: 'Ended',
    cell: ({ endedAt }) =>
      endedAt ? <Time at={endedAt} /> : <State of={{ state: 'STILL_DOWN', severity: 'CRITICAL' }} />,
  },
  { title: 'Duration', cell: (outage) => nonzero(outage.duration) || 'under 1s' },
  {
    title: 'Cause',
    long: true,
    cell: ({ endedAt, reason }) => <bdi>{endedAt ? inPastTense(prose(reason)) : prose(reason)}</bdi>,
  },
];

const firstOutages = 5;

// UptimeCard shows the days and the outages of a group.
export function UptimeCard({ of, hint }: { of: HistoryFragment; hint?: ReactNode }): ReactNode {
  const [showsAll, setShowsAll] = useState(false);
  const outages = showsAll ? of.outages : of.outages.slice(0, firstOutages);
  const unlisted = of.outageCount - of.outages.length;
  return (
    <Card
      icon={CalendarCheck}
      title="Uptime"
      hint={hint}
      actions={<b className="uptime-total">{formatUptime(of.percent)}</b>}
    >
      <UptimeBar days={of.days} focusable />
      <small className="muted uptime-axis">
        <span>Last {of.days.length} days, in UTC</span>
        <span>Today</span>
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
          empty=""
          more={outages.length < of.outages.length ? () => setShowsAll(true) : undefined}
        />
      )}
    </Card>
  );
}
