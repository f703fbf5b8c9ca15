import { Fragment, memo, type ReactNode, useLayoutEffect, useState } from 'react';
import { useGraphiQL } from '@graphiql/react';
import type { Client } from 'graphql-ws';
import './events.css';

const mostEvents = 1000;

type Result = { data?: unknown; errors?: unknown };
type Received = { number: number; at: Date; result: Result };

// Tap passes what the editor's subscription receives to the list, which sets the listener.
export type Tap = { listener?: { next: (result: Result) => void; error: () => void } };

// tapped wraps a client. A subscription keeps its first listener, so late events do not reach the next one's list.
export function tapped(client: Client, tap: Tap): Client {
  return {
    ...client,
    subscribe: (payload, sink) => {
      let listener: Tap['listener'];
      return client.subscribe(payload, {
        ...sink,
        next: (result) => {
          listener ??= tap.listener;
          listener?.next(result);
          sink.next(result as Parameters<typeof sink.next>[0]);
        },
        error: (cause) => {
          listener?.error();
          sink.error(cause);
        },
      });
    },
  };
}

// Fields shows a value as running text, without the fields that are null or empty.
function Fields({ of, bare }: { of: unknown; bare?: boolean }): ReactNode {
  if (of === null || typeof of !== 'object' || Array.isArray(of)) return <b>{JSON.stringify(of)}</b>;
  const fields = Object.entries(of as Record<string, unknown>)
    .filter(([, value]) => value !== null && value !== '')
    .map(([name, value], k) => (
      <Fragment key={name}>
        {k > 0 && ', '}
        {`"${name}":\u00a0`}
        <Fields of={value} />
      </Fragment>
    ));
  if (fields.length === 0) return '{}';
  return bare ? fields : ['{', fields, '}'];
}

const Row = memo(function Row({ event: { at, result } }: { event: Received }): ReactNode {
  // A subscription has exactly one field at its root.
  const shown: unknown = result.errors || !result.data ? result : Object.values(result.data)[0];
  return (
    <li>
      <details>
        <summary>
          <time>{at.toLocaleTimeString(undefined, { hourCycle: 'h23' })}</time> <Fields of={shown} bare />
        </summary>
        <pre>{JSON.stringify(result, null, 2)}</pre>
      </details>
    </li>
  );
});

function List({ tap }: { tap: Tap }): ReactNode {
  const [events, setEvents] = useState<Received[]>([]);
  const [failed, setFailed] = useState(false);
  const running = useGraphiQL((state) => !!state.subscription);
  useLayoutEffect(() => {
    let count = 0;
    tap.listener = {
      next: (result) => {
        const event = { number: ++count, at: new Date(), result };
        setEvents((older) => [...older.slice(1 - mostEvents), event]);
      },
      error: () => setFailed(true),
    };
  }, [tap]);
  const count = events.at(-1)?.number;
  if (!count) return null;
  return (
    <section className="muster-events" aria-label="Events" data-failed={failed}>
      <header>
        {count > mostEvents && `The newest ${mostEvents} of `}
        {count} {count === 1 ? 'event' : 'events'} · {running ? 'listening' : 'ended'}
      </header>
      <div role="log" aria-live="off" aria-label="Events, oldest first" tabIndex={0}>
        <ol>
          {events.map((event) => (
            <Row key={event.number} event={event} />
          ))}
        </ol>
      </div>
    </section>
  );
}

// EventList takes the place of the result, where GraphiQL shows only the last event of a subscription. It begins anew
// with each run and each change of the tab.
export function EventList({ tap }: { tap: Tap }): ReactNode {
  const run = useGraphiQL((state) => `${state.queryId} ${state.tabs[state.activeTabIndex]?.id}`);
  return <List key={run} tap={tap} />;
}
