import { Play, Square } from 'lucide-react';
import { type ReactNode, useEffect, useState } from 'react';
import { useConsole } from '../context';
import { counted, quoted, sentence, span } from '../format';
import * as api from '../operations';
import { setParam } from '../route';
import { Action } from './action';
import { RecordedLines } from './logs';
import { None, Note } from './resource';
import { State } from './state';
import { useSeconds } from './time';

const severities: Record<api.JobRunStatus, api.Severity> = {
  WAITING: 'BUSY',
  RUNNING: 'BUSY',
  SUCCEEDED: 'OK',
  FAILED: 'CRITICAL',
  MISSED: 'WARNING',
  SKIPPED: 'IDLE',
  CANCELLED: 'IDLE',
};

export function RunState({ run }: { run?: api.RunFragment | null }): ReactNode {
  return (
    <State
      of={run ? { state: run.status, severity: severities[run.status] } : { state: 'NEVER_RUN', severity: 'IDLE' }}
    />
  );
}

// Took shows how long a run has taken so far.
export function Took({ run }: { run?: api.RunFragment }): ReactNode {
  const { cluster } = useConsole();
  useSeconds();
  if (!run?.startedAt) return '–';
  const took = (run.endedAt ? Date.parse(run.endedAt) : cluster.now()) - Date.parse(run.startedAt);
  return took < 1000 ? 'under 1 s' : span(took);
}

const showNewestRun = (): void => setParam('run', '');

export function RunButtons({
  name,
  busy,
  overlap,
  small,
}: {
  name: string;
  busy: boolean;
  overlap: boolean;
  small?: boolean;
}): ReactNode {
  const of = { about: name, whole: true, variables: { name } };
  return (
    <>
      {busy && (
        <Action
          label="Stop"
          icon={Square}
          look={small ? 'small' : undefined}
          op={api.JobCancel}
          {...of}
          command={`muster job cancel ${quoted(name)}`}
          asks
        />
      )}
      {(!busy || overlap) && (
        <Action
          label="Run"
          icon={Play}
          look={small ? 'small' : 'primary'}
          op={api.JobStart}
          onDone={showNewestRun}
          {...of}
        />
      )}
    </>
  );
}

type Piece = NonNullable<api.JobLogSubscription['jobLogs']>;

const keptLines = 2000;

// RunLog follows the output of a run.
export function RunLog({ name, run }: { name: string; run: number }): ReactNode {
  const { client } = useConsole();
  const [log, setLog] = useState<Omit<Piece, 'place'> & { ended?: boolean; error?: string }>({ lines: [], notes: [] });
  useEffect(() => {
    let after: string | undefined;
    return client.follow(api.JobLog, {
      variables: () => ({ name, run, after, tail: after ? undefined : keptLines }),
      next: ({ jobLogs: piece }) => {
        if (!piece) return;
        after = piece.place || after;
        setLog(({ lines, notes }) => ({
          lines: [...lines, ...piece.lines].slice(-keptLines),
          notes: [...new Set([...notes, ...piece.notes])],
        }));
      },
      end: (error) => setLog((before) => ({ ...before, ended: true, error: error ?? before.error })),
    });
  }, [client, name, run]);
  return (
    <>
      {log.error && <p className="error">{sentence(log.error)}</p>}
      {log.notes.map((note) => (
        <Note key={note}>{sentence(note)}</Note>
      ))}
      <Note>
        {log.lines.length === keptLines && `The last ${counted(keptLines, 'line')}. muster job logs prints all.`}
      </Note>
      {log.ended && log.lines.length === 0 ? (
        <None text="No output." />
      ) : (
        <div className="res-log">
          <RecordedLines lines={log.lines} />
        </div>
      )}
    </>
  );
}
