import { type ReactNode, useEffect, useMemo, useRef, useState } from 'react';
import { useConsole } from '../context';
import { bytes, sentence, word } from '../format';
import { LogBuffer, type LogLine, type LogSource, type Recorded } from '../log';
import { AppLog, InstanceLogs, type LogFilterInput, ServiceLogs } from '../operations';
import { setParam, useRoute } from '../route';
import { firstLines, LogView } from './log-view';
import { Options } from './resource';

// Sink receives a log. A note replaces the earlier one about the same subject, and an empty one removes it.
interface Sink {
  buffer: LogBuffer;
  setNote: (subject: string, text: string) => void; // also draws the lines that were added
}

// useLog calls follow, which returns what ends its subscriptions, whenever the selection changes.
function useLog(
  selection: string,
  follow: (sink: Sink) => (() => void)[],
): { lines: LogLine[]; notes: ReactNode; selection: string } {
  const { at } = useConsole();
  const [shown, setShown] = useState({ selection, lines: [] as LogLine[], notes: [] as string[] });
  const latest = useRef(follow);
  useEffect(() => {
    latest.current = follow;
  });
  useEffect(() => {
    if (at) return;
    const buffer = new LogBuffer();
    const notes = new Map<string, string>();
    const draw = (): void => {
      timer = 0;
      setShown({ selection, lines: buffer.lines, notes: [...notes.values()].filter(Boolean).slice(-5) });
    };
    let timer = setTimeout(draw, 200);
    const setNote = (subject: string, text: string): void => {
      notes.set(subject, text);
      timer ||= setTimeout(draw, 100);
    };
    const stops = latest.current({ buffer, setNote });
    return () => {
      stops.forEach((stop) => stop());
      clearTimeout(timer);
    };
  }, [selection, at]);
  const notes = shown.notes.map((text, k) => (
    <p className="log-note" role="status" key={k}>
      <bdi>{sentence(text)}</bdi>
    </p>
  ));
  return { ...shown, notes };
}

const tooMany = ({ name }: LogSource): string =>
  `The output of ${name} is missing, because too many logs are open. It follows when others are closed.`;

const inThePast = <p className="empty">The change log has no output. Go back to now to read it.</p>;

// Logs shows the output of an instance or a service, and resumes after a lost connection.
export function Logs({ source }: { source: LogSource }): ReactNode {
  const { client, at } = useConsole();
  const { id } = source;
  const log = useLog(id, ({ buffer, setNote }) => {
    let after: string | undefined;
    const stop = client.follow(id.startsWith('svc-') ? ServiceLogs : InstanceLogs, {
      variables: () => ({ id, after, tail: after ? undefined : firstLines }),
      next: ({ piece }) => {
        if (!piece) return;
        after = piece.place;
        buffer.addOutput((piece.skipped > 0 ? `[${bytes(piece.skipped)} are no longer kept]\n` : '') + piece.text);
        setNote(id, piece.incomplete && piece.end ? 'The node no longer has all of the output.' : '');
      },
      waits: () => setNote(id, tooMany(source)),
      end: (error) => error && setNote(id, error),
    });
    return [stop];
  });
  return at ? inThePast : <LogView {...log} />;
}

// RecordedLines shows lines that the caller has loaded.
export function RecordedLines({ lines }: { lines: Recorded[] }): ReactNode {
  const parsed = useMemo(() => {
    const buffer = new LogBuffer();
    buffer.addRecorded(lines);
    return buffer.lines;
  }, [lines]);
  return <LogView lines={parsed} />;
}

// useGrep returns the pattern for a search, once the typing has paused. It allows colours between the words.
function useGrep(search: string): string {
  const [grep, setGrep] = useState('');
  useEffect(() => {
    const parts = search.match(/[\p{L}\p{N}]{1,20}|\S/gu)?.slice(0, 12);
    const pattern = parts?.map((part) => part.replace(/[\\^$.*+?()[\]{}|]/g, '\\$&')).join('.*');
    const timer = setTimeout(() => setGrep(pattern ? `(?i)${pattern}` : ''), 400);
    return () => clearTimeout(timer);
  }, [search]);
  return grep;
}

// Choice selects a parameter of the address. The first option is the default.
function Choice({ name, label, options }: { name: string; label: string; options: [string, string][] }): ReactNode {
  const value = useRoute().params.get(name) ?? '';
  const all = options.some(([option]) => option === value) ? options : [...options, value];
  return (
    <select aria-label={label} value={value} onChange={(e) => setParam(name, e.target.value)}>
      <Options of={all} />
    </select>
  );
}

const together = 8; // apps that are followed at once; by default a node serves 16 logs
const moreLines = 5000;

interface Props {
  apps: LogSource[];
  releases?: { number: number; status: string }[]; // of a single app
  replicas?: LogSource[];
}

function Choices({ apps, releases, replicas = [] }: Props): ReactNode {
  const { params } = useRoute();
  const named = (all: LogSource[]): [string, string][] => all.map((s) => [s.id, s.name]);
  const allApps = apps.length > together ? `The first ${together} apps` : 'All apps';
  const numbered = releases?.map((r): [string, string] => [
    `${r.number}`,
    `Release ${r.number}, ${word(r.status).toLowerCase()}`,
  ]);
  return (
    <>
      {apps.length > 1 && <Choice name="app" label="App" options={[['', allApps], ...named(apps)]} />}
      {numbered && <Choice name="release" label="Release" options={[['', 'All releases'], ...numbered]} />}
      {(replicas.length > 1 || params.has('replica')) && (
        <Choice name="replica" label="Replica" options={[['', 'All replicas'], ...named(replicas)]} />
      )}
      <Choice
        name="stream"
        label="Kind of lines"
        options={[
          ['', 'All output'],
          ['stderr', 'Standard error'],
          ['requests', 'Requests'],
        ]}
      />
      <Choice
        name="lines"
        label="Number of lines"
        options={[
          ['', `Last ${firstLines.toLocaleString()}`],
          ['more', `Last ${moreLines.toLocaleString()}`],
        ]}
      />
    </>
  );
}

// AppLogs shows the logs of some apps, merged by time, with the lines of former replicas. The nodes do the search.
export function AppLogs(props: Props): ReactNode {
  const { client, at } = useConsole();
  const { params } = useRoute();
  const [search, setSearch] = useState('');
  const apps = props.apps.filter((app) => app.id === (params.get('app') ?? app.id)).slice(0, together);
  const tail = params.has('lines') ? moreLines : firstLines;
  const filter: LogFilterInput = {
    grep: useGrep(search),
    release: Number(params.get('release')) || 0,
    service: params.get('replica') ?? '',
    stream: params.get('stream') === 'stderr' ? 'STDERR' : undefined,
    access: params.get('stream') === 'requests',
  };
  const log = useLog(JSON.stringify([apps.map((app) => app.id).sort(), filter, tail]), ({ buffer, setNote }) =>
    apps.map((app) => {
      let after: string | undefined;
      return client.follow(AppLog, {
        variables: () => ({ id: app.id, filter, after, tail }),
        next: ({ piece }) => {
          if (!piece) return;
          after = piece.place;
          buffer.addRecorded(piece.lines, Boolean(filter.grep));
          for (const note of piece.notes) setNote(note, note);
          for (const id of piece.unrecorded)
            setNote(id, `An older version started the replica ${id}. Its output is on its own page.`);
          setNote(app.id, '');
        },
        waits: () => setNote(app.id, tooMany(app)),
        end: (error) => error && setNote(app.id, error),
      });
    }),
  );
  return at ? inThePast : <LogView {...log} drawn={tail} tools={<Choices {...props} />} onSearch={setSearch} />;
}
