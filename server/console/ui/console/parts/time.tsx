import { type ReactNode, useSyncExternalStore } from 'react';
import { useConsole } from '../context';
import { moment, span } from '../format';

const listeners = new Set<() => void>();
let tickedAt = Date.now();
setInterval(() => {
  tickedAt = Date.now();
  for (const listener of listeners) listener();
}, 1000);

function subscribe(listener: () => void): () => void {
  listeners.add(listener);
  return () => listeners.delete(listener);
}

// useSeconds draws the caller again each second, and returns the browser's time of that moment in milliseconds.
export const useSeconds = (): number => useSyncExternalStore(subscribe, () => tickedAt);

// Ago shows how far a time is from the one that the pages show.
export function Ago({ at }: { at?: string | null }): ReactNode {
  const { cluster } = useConsole();
  const text = useSyncExternalStore(subscribe, () => {
    const age = Math.floor(cluster.now() / 1000) * 1000 - Date.parse(at ?? '');
    return age < -2000 ? `in ${span(-age)}` : `${span(age)} ago`;
  });
  if (!at) return 'never';
  return (
    <time dateTime={at} title={moment(at)}>
      {text}
    </time>
  );
}

export const Time = ({ at }: { at: string }): ReactNode => <time dateTime={at}>{moment(at)}</time>;
