import { Fragment, memo, type ReactNode, useLayoutEffect, useSyncExternalStore } from 'react';
import { useGraphiQL } from '@graphiql/react';
import { mostEvents, type Received, type Subscriptions } from './subscriptions';
import './events.css';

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

// EventList shows the subscription of the open tab in place of the result, while the run button names it.
export function EventList({ subscriptions }: { subscriptions: Subscriptions }): ReactNode {
  const tabs = useGraphiQL((state) => state.tabs);
  const tab = useGraphiQL((state) => state.tabs[state.activeTabIndex]);
  const id = tab?.id ?? '';
  useLayoutEffect(() => {
    const open = tabs.map((each) => each.id);
    subscriptions.setTabs(id, open);
  }, [subscriptions, id, tabs]);
  const subscription = useSyncExternalStore(subscriptions.onChange, () => subscriptions.of(id));
  const chosen = useGraphiQL((state) => state.operationName);
  if (!subscription || (chosen && chosen !== subscription.operation)) return null;
  const { events, listening, errors } = subscription;
  const count = events.at(-1)?.number ?? 0;
  return (
    <section key={id} className="muster-events" aria-label="Events" data-alone={!tab?.response}>
      <header>
        <span>
          {count > mostEvents && `The newest ${mostEvents} of `}
          {count} {count === 1 ? 'event' : 'events'} · {listening ? 'listening' : 'ended'}
        </span>
        {listening && (
          <button type="button" onClick={() => subscriptions.stop(id)}>
            Stop
          </button>
        )}
      </header>
      {errors !== undefined && <pre role="alert">{JSON.stringify({ errors }, null, 2)}</pre>}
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
