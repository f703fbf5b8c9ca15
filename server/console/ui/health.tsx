import { memo, type ReactNode, useEffect, useState } from 'react';
import { ChevronRight } from 'lucide-react';
import { batchNewest } from './batch';
import { inPastTense } from './console/prose';
import type { Entry } from './gate';
import { type Connection, followHealth, type HealthChange } from './health_stream';
import './health.css';

const mostRows = 200;

const labels: Record<Connection, string> = {
  connecting: 'Connecting',
  live: 'Live',
  lost: 'Reconnecting',
  refused: 'No access',
};

const hints: Record<Connection, string> = {
  connecting: '',
  live: 'Run the Launch tab to see an instance come up. Changes from all tabs and all other clients appear here.',
  lost: 'The server does not answer, or a proxy in front of it does not forward WebSockets.',
  refused: 'This list needs a key with the role VIEWER, OPERATOR or ADMIN.',
};

const Row = memo(function Row({ change }: { change: HealthChange }): ReactNode {
  const { at, kind, objectId, previousStatus, status, reason, name, severity } = change;
  const transition = previousStatus && previousStatus !== status ? `${previousStatus} → ${status}` : status;
  const showsId = ['INSTANCE', 'SERVICE', 'APP'].includes(kind) && name !== objectId;
  const subject = showsId ? `${kind.toLowerCase()} ${objectId}` : kind.toLowerCase();
  const isResolved = Boolean(change.problem?.endedAt);
  return (
    <li>
      <div className="muster-health-object">
        <b>{name}</b>
        <time dateTime={at}>{new Date(at).toLocaleTimeString(undefined, { hourCycle: 'h23' })}</time>
      </div>
      <div>
        <code data-tone={severity.toLowerCase()}>{severity}</code>{' '}
        {transition !== severity && <code>{transition}</code>}
      </div>
      <div>
        {isResolved && 'resolved '}
        {change.problem ? 'problem' : subject}
        {reason && ` · ${isResolved ? inPastTense(reason) : reason}`}
      </div>
    </li>
  );
});

// HealthList shows the newest changes of health, whichever tab of the editor is open.
export function HealthList({ session, onEnd }: Entry): ReactNode {
  const [changes, setChanges] = useState<HealthChange[]>([]);
  const [connection, setConnection] = useState<Connection>('connecting');
  const [gap, setGap] = useState(false);
  const [open, setOpen] = useState(true);
  useEffect(() => {
    const batch = batchNewest<HealthChange>(mostRows, (newer) => {
      newer.reverse();
      setChanges((older) => [...newer, ...older].slice(0, mostRows));
    });
    return followHealth(session.key, {
      onChange: batch.add,
      onConnection: setConnection,
      onGap: () => {
        batch.flush();
        setChanges([]);
        setGap(true);
      },
      onKeyEnded: (reason) => onEnd(session, reason),
    });
  }, [session, onEnd]);
  return (
    <aside className="muster-health" aria-label="Health changes" data-open={open}>
      <header>
        <button type="button" aria-expanded={open} onClick={() => setOpen(!open)}>
          <ChevronRight size={16} aria-hidden /> Health changes
        </button>
        <span role="status" data-tone={connection === 'live' ? 'ok' : 'warning'}>
          {labels[connection]}
        </span>
      </header>
      <div role="log" aria-live="off" aria-label="Changes, newest first" tabIndex={0} hidden={!open}>
        {changes.length === 0 && <p>{hints[connection]}</p>}
        <ol>
          {changes.map((change) => (
            <Row key={`${change.cursor} ${change.problem?.id ?? change.objectId} ${change.at}`} change={change} />
          ))}
        </ol>
        {gap && <p>The list has started again: the server no longer has the changes that this page missed.</p>}
        {changes.length === mostRows && <p>The History tab has older changes.</p>}
      </div>
    </aside>
  );
}
