// Divides the history of a group into the days or hours that its bar shows.
import { counted, span } from '../format';
import type { DayFragment, PeriodsFragment, Severity } from '../operations';
import { brief } from '../parts/resource';

export interface Period {
  severity: Severity;
  hasDowntime: boolean;
  describe: () => string; // a list has thousands of periods, and describes one at a time
}

export interface Periods {
  unit: 'day' | 'hour';
  all: Period[];
}

const roundedDown = new Intl.NumberFormat('en', { maximumFractionDigits: 2, roundingMode: 'floor' });

// formatUptime rounds down, so that 100 % means no downtime.
export const formatUptime = (percent?: number | null): string =>
  typeof percent === 'number' ? `${roundedDown.format(percent)} %` : 'No data';

export const nonzero = (duration: string): string => (duration === '0s' ? '' : brief(duration));

export const describeLength = ({ unit, all }: Periods): string =>
  all.length === 1 ? { day: 'First day', hour: 'First hour' }[unit] : `Last ${counted(all.length, unit)}`;

const calendarDay = new Intl.DateTimeFormat(undefined, { month: 'short', day: 'numeric', timeZone: 'UTC' });
const dayAndHour = new Intl.DateTimeFormat(undefined, { weekday: 'short', hour: 'numeric', minute: '2-digit' });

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

const hour = 3_600_000;
const mostHours = 72;

// As for a day, less than 99 % is critical.
function severityOf(downtime: number, length: number): Severity {
  if (downtime === 0) return 'OK';
  return downtime > length / 100 ? 'CRITICAL' : 'WARNING';
}

function hoursOf({ since, outages }: PeriodsFragment, now: number): Period[] {
  const first = Date.parse(since);
  const times = outages.map(({ beganAt, endedAt }) => {
    const began = Date.parse(beganAt);
    return { began, ended: Math.max(endedAt ? Date.parse(endedAt) : now, began + 1) };
  });
  const last = Math.max(now, first + 1, ...times.map(({ ended }) => ended));
  const hours: Period[] = [];
  for (let start = first - (first % hour); start < last; start += hour) {
    const [from, to] = [Math.max(start, first), Math.min(start + hour, last)];
    const overlaps = times.map(({ began, ended }) => Math.max(0, Math.min(ended, to) - Math.max(began, from)));
    const downtime = overlaps.reduce((sum, overlap) => sum + overlap, 0);
    const outcome = downtime > 0 ? `down for ${span(Math.max(downtime, 1000))}` : 'no outage';
    hours.push({
      severity: severityOf(downtime, to - from),
      hasDowntime: downtime > 0,
      describe: () => `${dayAndHour.format(from)}: ${outcome}`,
    });
  }
  return hours;
}

const isUnderHalfAnHour = (duration: string): boolean => !/h|[3-5]\dm(?!s)/.test(duration);

// periodsOf returns the hours of a young group, or the days since it began. Hours are computed from the outages, so
// they would show an unlisted outage, a maintenance or an unobserved time as up. Days know those.
export function periodsOf(uptime: PeriodsFragment, now: number): Periods {
  const isYoung = now - Date.parse(uptime.since) < (mostHours - 1) * hour;
  const hasAllOutages = uptime.outages.length === uptime.outageCount;
  const wasUpOrDown =
    typeof uptime.percent === 'number' &&
    [uptime.idle, uptime.unobserved, uptime.unregistered].every(isUnderHalfAnHour);
  if (isYoung && hasAllOutages && wasUpOrDown) return { unit: 'hour', all: hoursOf(uptime, now) };
  return { unit: 'day', all: daysOf(uptime) };
}
