import type { ReactNode } from 'react';
import type { Line } from '../line';
import type { CountsFragment, Severity } from '../operations';

type Key = Exclude<keyof CountsFragment, 'total'>;

// healthStates names a severity as the state of a service does, so that one state has one word on all pages.
export const healthStates: Record<Severity, string> = {
  CRITICAL: 'UNHEALTHY',
  WARNING: 'DEGRADED',
  BUSY: 'BUSY',
  OK: 'HEALTHY',
  IDLE: 'IDLE',
};

const nameOf = (key: Key): string =>
  key === 'unchecked' ? key : healthStates[key.toUpperCase() as Severity].toLowerCase();

const worstFirst: Key[] = ['critical', 'warning', 'busy', 'ok', 'unchecked', 'idle'];

export function countLines(lines: readonly Line[]): CountsFragment {
  const counts = { total: lines.length, critical: 0, warning: 0, busy: 0, ok: 0, unchecked: 0, idle: 0 };
  for (const line of lines) counts[line.unchecked ? 'unchecked' : (line.severity.toLowerCase() as Key)]++;
  return counts;
}

// Counts says how many objects have each severity.
export function Counts({ of }: { of: CountsFragment }): ReactNode {
  return (
    <span className="counts">
      {worstFirst
        .filter((key) => of[key] > 0)
        .map((key) => (
          <span key={key} className={`state ${key}`}>
            {of[key].toLocaleString()} {nameOf(key)}
          </span>
        ))}
    </span>
  );
}

// CountsBar shows the share of each severity.
export function CountsBar({ of }: { of: CountsFragment }): ReactNode {
  return (
    <div className="counts-bar" aria-hidden>
      {worstFirst.map((key) => of[key] > 0 && <span key={key} className={key} style={{ flexGrow: of[key] }} />)}
    </div>
  );
}
