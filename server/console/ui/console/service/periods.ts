// Divides the history of a group into the days, hours or minutes that its bar shows.
import { counted, millisecondsOf, span } from '../format';
import type { DayFragment, PeriodsFragment, Severity } from '../operations';
import { brief } from '../parts/resource';

export interface Period {
  severity: Severity;
  hasDowntime: boolean;
  describe: () => string; // a list has thousands of periods, and describes one at a time
}

export interface Periods {
  unit: 'day' | 'hour' | 'minute';
  all: Period[];
}

const roundedDown = new Intl.NumberFormat('en', { maximumFractionDigits: 2, roundingMode: 'floor' });

// formatUptime rounds down, so that 100 % means no downtime.
export const formatUptime = (percent?: number | null): string =>
  typeof percent === 'number' ? `${roundedDown.format(percent)} %` : 'No data';

export const nonzero = (duration: string): string => (duration === '0s' ? '' : brief(duration));

export const describeLength = ({ unit, all }: Periods): string =>
  all.length === 1 ? `First ${unit}` : `Last ${counted(all.length, unit)}`;

const calendarDay = new Intl.DateTimeFormat(undefined, { month: 'short', day: 'numeric', timeZone: 'UTC' });
const dayAndTime = new Intl.DateTimeFormat(undefined, { weekday: 'short', hour: 'numeric', minute: '2-digit' });

function describeDay({ date, percent, down, unobserved }: DayFragment): string {
  const parts = [
    `${calendarDay.format(new Date(date))}: ${formatUptime(percent)}`,
    nonzero(down) && `down for ${brief(down)}`,
    nonzero(unobserved) && `not observed for ${brief(unobserved)}`,
  ];
  return parts.filter(Boolean).join(', ');
}

function daysOf({ days, since }: PeriodsFragment): Period[] {
  const firstDate = new Date(since).toISOString().slice(0, 10);
  return days
    .filter((day, k) => day.date >= firstDate || k === days.length - 1)
    .map((day) => ({ severity: day.severity, hasDowntime: day.down !== '0s', describe: () => describeDay(day) }));
}

const lengths = { minute: 60_000, hour: 3_600_000 };
const mostPeriods = 90;

// As for a day, less than 99 % is critical.
function severityOf(downtime: number, length: number): Severity {
  if (downtime === 0) return 'OK';
  return downtime > length / 100 ? 'CRITICAL' : 'WARNING';
}

function divideOutages({ since, outages }: PeriodsFragment, length: number, now: number): Period[] {
  const first = Date.parse(since);
  const times = outages.map(({ beganAt, endedAt, duration }) => {
    const began = Date.parse(beganAt);
    const ended = Math.max(endedAt ? Date.parse(endedAt) : now, began + 1);
    // The duration leaves out the time in which no server ran, which may lie anywhere in the outage.
    return { began, ended, observed: Math.min(1, Math.max(millisecondsOf(duration), 1) / (ended - began)) };
  });
  const last = Math.max(now, first + 1, ...times.map(({ ended }) => ended));
  const periods: Period[] = [];
  for (let start = first - (first % length); start < last; start += length) {
    const [from, to] = [Math.max(start, first), Math.min(start + length, last)];
    const overlaps = times.map(
      ({ began, ended, observed }) => observed * Math.max(0, Math.min(ended, to) - Math.max(began, from)),
    );
    const downtime = overlaps.reduce((sum, overlap) => sum + overlap, 0);
    const outcome = downtime > 0 ? `down for ${span(Math.max(Math.round(downtime), 1000))}` : 'no outage';
    periods.push({
      severity: severityOf(downtime, to - from),
      hasDowntime: downtime > 0,
      describe: () => `${dayAndTime.format(from)}: ${outcome}`,
    });
  }
  return periods;
}

// periodsOf returns the minutes or hours of a young group, or else the days since it began. Only days know when the
// group was neither up nor down, so a shorter unit is used only if it is longer than that time.
export function periodsOf(uptime: PeriodsFragment, now: number): Periods {
  const { idle, unobserved, unregistered } = uptime;
  const neither = millisecondsOf(idle) + millisecondsOf(unobserved) + millisecondsOf(unregistered);
  const age = now - Date.parse(uptime.since);
  const unit = (['minute', 'hour'] as const).find(
    (each) => age < mostPeriods * lengths[each] && neither < lengths[each],
  );
  const hasAllOutages = uptime.outages.length === uptime.outageCount;
  if (!unit || !hasAllOutages || typeof uptime.percent !== 'number') return { unit: 'day', all: daysOf(uptime) };
  return { unit, all: divideOutages(uptime, lengths[unit], now) };
}
