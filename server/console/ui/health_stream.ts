// Follows the changes of health on a WebSocket of its own, because GraphiQL ends a subscription when its tab is left.
import { createClient } from 'graphql-ws';
import { headersOf, socketOf } from './session';
import query from './health_changes.graphql';

export const forbidden = 4403; // the close code of a key that is no longer valid

export interface HealthChange {
  type: string;
  cursor: string;
  at: string;
  kind: string;
  objectId: string;
  previousStatus: string;
  status: string;
  reason: string;
  name: string;
  severity: string;
  problem: { id: string; endedAt: string | null } | null;
}

export type Connection = 'connecting' | 'live' | 'lost' | 'refused';

interface Listener {
  onChange: (change: HealthChange) => void;
  onConnection: (connection: Connection) => void;
  onGap: () => void; // the server no longer has the changes that were missed
  onKeyEnded: (reason: string) => void;
}

const pingMs = 10_000;
const firstRetryMs = 500;
const longestRetryMs = 5000;

const codeOf = (cause: unknown): string | undefined =>
  (cause as { extensions?: { code?: string } }[] | undefined)?.[0]?.extensions?.code;

// followHealth reports each change from now on, once and in order, until the returned function is called.
export function followHealth(key: string, listener: Listener): () => void {
  let since: string | undefined;
  let retryMs = firstRetryMs;
  let retry: number | undefined;
  let silence: number | undefined;
  let stopped = false;
  const client = createClient({
    url: () => socketOf('graphql', key),
    connectionParams: headersOf(key),
    retryAttempts: 0, // it would repeat the old cursor
    keepAlive: pingMs,
    connectionAckWaitTimeout: pingMs,
    on: {
      ping: (received) => {
        if (!received) silence = window.setTimeout(() => client.terminate(), pingMs);
      },
      pong: () => clearTimeout(silence),
      closed: () => clearTimeout(silence),
    },
  });
  const receive = (change?: HealthChange): void => {
    if (!change) return;
    since = change.cursor;
    retryMs = firstRetryMs;
    if (change.type === 'CHANGE') listener.onChange(change);
    else listener.onConnection('live');
  };
  const recover = (cause?: unknown): void => {
    if (stopped) return;
    if (cause instanceof CloseEvent && cause.code === forbidden) return listener.onKeyEnded(cause.reason);
    if (codeOf(cause) === 'FORBIDDEN') return listener.onConnection('refused');
    if (codeOf(cause) === 'COMPACTED') {
      since = undefined;
      listener.onGap();
    }
    listener.onConnection('lost');
    retry = window.setTimeout(subscribe, retryMs);
    retryMs = Math.min(2 * retryMs, longestRetryMs);
  };
  const subscribe = (): void => {
    client.subscribe<{ healthChanges: HealthChange }>(
      { query, variables: { since } },
      { next: ({ data }) => receive(data?.healthChanges), error: recover, complete: recover },
    );
  };
  subscribe();
  return () => {
    stopped = true;
    clearTimeout(retry);
    Promise.resolve(client.dispose()).catch(() => undefined); // fails with a connection that is being opened
  };
}
