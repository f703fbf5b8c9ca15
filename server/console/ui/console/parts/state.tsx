import type { ReactNode } from 'react';
import { word } from '../format';
import type { Severity } from '../operations';
import { hrefOf } from '../route';

export interface Verdict {
  state: string;
  severity: Severity;
  stale?: boolean;
  unchecked?: boolean;
}

// State shows the one word for status and health. Its shape differs too, for readers who cannot tell the colours.
export function State({ of }: { of: Verdict }): ReactNode {
  if (of.unchecked) return <Unchecked />;
  return (
    <span className={`state ${of.severity.toLowerCase()}`}>
      {word(of.state)}
      {of.stale && <span className="old"> · old data</span>}
    </span>
  );
}

// Unchecked is the state of a service that counts as healthy only because it has no checks.
export const Unchecked = (): ReactNode => <span className="state">Unchecked</span>;

// Name shows the name of an object, as a link if it has a page.
export function Name({ kind, id, name = id }: { kind: string; id: string; name?: string }): ReactNode {
  const target = id && hrefOf(kind, id);
  return <bdi className="name">{target ? <a href={target}>{name}</a> : name}</bdi>;
}

// Meter shows a part of a whole.
export function Meter({ used, of, text }: { used: number; of: number; text: string }): ReactNode {
  return (
    <span className="meter">
      <Bar used={used} of={of} />
      {text}
    </span>
  );
}

export function Bar({ used, of }: { used: number; of: number }): ReactNode {
  return (
    <span className="bar" aria-hidden>
      <span style={{ width: `${Math.min(100, (100 * used) / Math.max(of, 1))}%` }} />
    </span>
  );
}
