import { type ReactNode, useDeferredValue, useEffect, useLayoutEffect, useRef, useState } from 'react';
import { useConsole } from '../context';
import { bytes, counted, some } from '../format';
import { LogBuffer, type LogLine, type LogSource } from '../log';
import { InstanceLogs, ServiceLogs } from '../operations';
import { Copy } from './copy';
import { useSeconds } from './time';

const drawn = 1000; // lines on the page; a search looks through all

// useLog follows the output of some sources, and resumes after a lost connection. `waiting` has the sources that the
// server refuses for now.
function useLog(sources: LogSource[]): { lines: LogLine[]; waiting: LogSource[] } {
  const { client, present } = useConsole();
  const [buffer] = useState(() => new LogBuffer());
  const [, setVersion] = useState(0);
  const following = useRef(new Map<string, () => void>());
  const timer = useRef(0);
  const [refusedAt] = useState(() => new Map<string, number>());
  useSeconds();
  useEffect(() => {
    const add = (source: LogSource, text: string): void => {
      buffer.add(source, text);
      timer.current ||= setTimeout(() => {
        timer.current = 0;
        setVersion((v) => v + 1);
      }, 100);
    };
    for (const [id, stop] of following.current) {
      if (sources.some((s) => s.id === id)) continue;
      stop();
      following.current.delete(id);
    }
    for (const source of sources.filter((s) => !following.current.has(s.id))) {
      let after: string | undefined;
      const stop = client.follow(source.id.startsWith('svc-') ? ServiceLogs : InstanceLogs, {
        variables: () => ({ id: source.id, after, tail: after ? undefined : Math.floor(drawn / sources.length) }),
        next: ({ piece }) => {
          if (!piece) return;
          refusedAt.delete(source.id);
          after = piece.place;
          add(source, (piece.skipped > 0 ? `[${bytes(piece.skipped)} are no longer kept]\n` : '') + piece.text);
        },
        waits: () => refusedAt.set(source.id, present.now()),
        end: (error) => error && add(source, `[${error}]\n`),
      });
      following.current.set(source.id, stop);
    }
  });
  useEffect(() => {
    const all = following.current;
    return () => all.forEach((stop) => stop());
  }, []);
  return { lines: buffer.lines, waiting: sources.filter((s) => present.now() - (refusedAt.get(s.id) ?? 0) < 3000) };
}

function Marked({ text, search }: { text: string; search: string }): ReactNode {
  const at = search ? text.toLowerCase().indexOf(search) : -1;
  if (at < 0) return text;
  return (
    <>
      {text.slice(0, at)}
      <mark>{text.slice(at, at + search.length)}</mark>
      {text.slice(at + search.length)}
    </>
  );
}

function Output({ sources, named, tools }: { sources: LogSource[]; named: boolean; tools?: ReactNode }): ReactNode {
  const { lines, waiting } = useLog(sources);
  const [typed, setTyped] = useState('');
  const [frozen, setFrozen] = useState<LogLine[] | null>(null); // null: it follows
  const search = useDeferredValue(typed).toLowerCase();
  const found = (frozen ?? lines).filter((line) => line.text.toLowerCase().includes(search));
  const view = useRef<HTMLDivElement>(null);
  useLayoutEffect(() => {
    if (!frozen) view.current?.scrollTo(0, view.current.scrollHeight);
  });
  const scrolled = ({ scrollTop, scrollHeight, clientHeight }: HTMLElement): void => {
    const below = scrollHeight - scrollTop - clientHeight;
    if (!frozen && below > 40) setFrozen([...lines]);
    if (frozen && below < 2 && scrollTop > 0 && !search) setFrozen(null);
  };
  return (
    <>
      <div className="row tools">
        {tools}
        <input
          type="search"
          aria-label="Search the output"
          placeholder="Search"
          value={typed}
          onChange={(e) => setTyped(e.target.value)}
        />
        <label className="row">
          <input type="checkbox" checked={!frozen} onChange={() => setFrozen(frozen ? null : [...lines])} />
          Follow
        </label>
        <Copy what="the output" text={() => found.map((l) => `${named ? `${l.source} ` : ''}${l.text}\n`).join('')} />
        <span className="muted">
          {found.length > drawn && `the last ${drawn.toLocaleString()} of `}
          {counted(found.length, 'line')}
        </span>
      </div>
      {waiting.length > 0 && (
        <p className="error" role="status">
          The output of {some(waiting.map((s) => s.name))} is missing, because too many logs are open. It follows when
          others are closed.
        </p>
      )}
      {sources.length > 1 && (
        <p className="muted">Earlier output is grouped by replica. New output follows as it arrives.</p>
      )}
      <div
        className="log"
        role="log"
        aria-live="off"
        aria-label="Output"
        tabIndex={0}
        ref={view}
        onScroll={(e) => scrolled(e.currentTarget)}
      >
        {found.slice(-drawn).map((line) => (
          <div key={line.number}>
            {named && <span className="muted">{line.source} </span>}
            <bdi>
              <Marked text={line.text} search={search} />
            </bdi>
          </div>
        ))}
      </div>
    </>
  );
}

const together = 5; // sources that are followed at once; by default a node serves 16

// Logs shows the output of one source, or of several together.
export function Logs({ sources, named = false }: { sources: LogSource[]; named?: boolean }): ReactNode {
  const { at } = useConsole();
  const [chosen, choose] = useState('');
  if (at) return <p className="empty">The change log has no output. Go back to now to read it.</p>;
  const one = sources.filter((s) => s.id === chosen);
  const tools = named && (
    <select
      aria-label="Replica"
      value={one[0]?.id ?? ''}
      onChange={(e) => choose(e.target.value)}
      autoFocus={chosen !== ''}
    >
      <option value="">{sources.length > together ? `The first ${together} replicas` : 'All replicas'}</option>
      {sources.map((s) => (
        <option key={s.id} value={s.id}>
          {s.name} ({s.id})
        </option>
      ))}
    </select>
  );
  return (
    <Output key={one[0]?.id} sources={one.length > 0 ? one : sources.slice(0, together)} named={named} tools={tools} />
  );
}
