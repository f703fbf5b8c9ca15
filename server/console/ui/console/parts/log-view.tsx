import { Download } from 'lucide-react';
import { memo, type ReactNode, useDeferredValue, useLayoutEffect, useRef, useState } from 'react';
import { counted } from '../format';
import type { LogLine } from '../log';
import { Copy } from './copy';
import { useRestOfWindow } from './fill';
import { download } from './resource';

export const firstLines = 1000;

const clock = new Intl.DateTimeFormat(undefined, {
  month: 'short',
  day: '2-digit',
  hour: '2-digit',
  minute: '2-digit',
  second: '2-digit',
  hourCycle: 'h23',
});

// Red is left for errors.
const hueOf = (name: string): number => 2 + ([...name].reduce((sum, c) => sum + c.charCodeAt(0), 0) % 5);

function levelOf(text: string): string | undefined {
  const start = text.slice(0, 120);
  if (/\b(ERROR|FATAL|PANIC)\b/.test(start) || /(^|\[|level\W{1,4})(error|fatal|panic|emerg)\b/i.test(start))
    return 'log-error';
  return /\bWARN(ING)?\b/.test(start) || /(^|\[|level\W{1,4})warn(ing)?\b/i.test(start) ? 'log-warning' : undefined;
}

const Line = memo(function Line({ line, search }: { line: LogLine; search: string }): ReactNode {
  let match = line.text.toLowerCase().indexOf(search); // from the start of the next span
  const spans: ReactNode[] = [];
  for (const { text, hue, bold, faint } of line.spans) {
    const [from, to] = [Math.max(match, 0), Math.max(match + search.length, 0)];
    match -= text.length;
    spans.push(
      <span key={spans.length} data-hue={hue} className={bold ? 'log-bold' : faint ? 'log-faint' : undefined}>
        {text.slice(0, from)}
        {text.slice(from, to) && <mark>{text.slice(from, to)}</mark>}
        {text.slice(to)}
      </span>,
    );
  }
  return (
    <div className={levelOf(line.text)}>
      {line.time && (
        <span className="log-origin">
          <time dateTime={line.time} title={line.time}>
            {clock.format(line.at)}
          </time>{' '}
          {Boolean(line.release) && <span title={`Release ${line.release}`}>#{line.release} </span>}
          <span data-hue={hueOf(line.replica ?? '')}>{line.replica}</span>{' '}
        </span>
      )}
      <bdi>{spans}</bdi>
    </div>
  );
});

interface Props {
  lines: LogLine[];
  selection?: string; // when it changes, the view follows again
  drawn?: number; // lines on the page; a search looks through all
  tools?: ReactNode;
  notes?: ReactNode;
  onSearch?: (text: string) => void;
}

// LogView shows lines in the rest of the window, and follows new ones until the reader scrolls up.
export function LogView({ lines, selection, drawn = firstLines, tools, notes, onSearch }: Props): ReactNode {
  const [typed, setTyped] = useState('');
  const [frozen, setFrozen] = useState<LogLine[] | null>(null); // null: it follows
  const [lastSelection, setLastSelection] = useState(selection);
  if (selection !== lastSelection) {
    setLastSelection(selection);
    setFrozen(null);
  }
  const search = useDeferredValue(typed).toLowerCase();
  const found = (frozen ?? lines).filter((line) => line.text.toLowerCase().includes(search));
  const view = useRef<HTMLDivElement>(null);
  const followed = useRef(0); // the position at which it last followed
  useRestOfWindow(view);
  useLayoutEffect(() => {
    if (frozen || !view.current) return;
    view.current.scrollTo(0, view.current.scrollHeight);
    followed.current = view.current.scrollTop;
  });
  const scrolled = ({ scrollTop, scrollHeight, clientHeight }: HTMLElement): void => {
    const below = scrollHeight - scrollTop - clientHeight;
    if (!frozen && below > 40 && scrollTop < followed.current) setFrozen([...lines]);
    if (frozen && below < 2 && scrollTop > 0 && !search) setFrozen(null);
  };
  const text = (): string => found.map((l) => `${l.time ? `${l.time} ${l.replica} ` : ''}${l.text}\n`).join('');
  return (
    <>
      <div className="row tools log-tools">
        <input
          type="search"
          aria-label="Search the output"
          placeholder="Search"
          value={typed}
          onChange={(e) => {
            setTyped(e.target.value);
            onSearch?.(e.target.value);
          }}
        />
        {tools}
        <span className="row">
          <span className="muted">
            {found.length > drawn && `the last ${drawn.toLocaleString()} of `}
            {counted(found.length, 'line')}
          </span>
          <label className="row">
            <input type="checkbox" checked={!frozen} onChange={() => setFrozen(frozen ? null : [...lines])} />
            Follow
          </label>
          <Copy what="the output" text={text} />
          <button
            type="button"
            className="icon quiet"
            title="Download"
            aria-label="Download the output"
            onClick={() => download('muster.log', text())}
          >
            <Download />
          </button>
        </span>
      </div>
      {notes}
      <div
        className="log log-view"
        role="log"
        aria-live="off"
        aria-label="Output"
        data-empty={search ? 'No line matches.' : 'No output yet.'}
        tabIndex={0}
        ref={view}
        onScroll={(e) => scrolled(e.currentTarget)}
      >
        {found.slice(-drawn).map((line) => (
          <Line key={line.number} line={line} search={search} />
        ))}
      </div>
    </>
  );
}
