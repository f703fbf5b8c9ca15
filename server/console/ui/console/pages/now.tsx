import { type MouseEvent, type ReactNode, useLayoutEffect, useMemo, useRef } from 'react';
import { useCluster, useConsole } from '../context';
import { sentence } from '../format';
import { type ChangeKind, ClusterProblems } from '../operations';
import { Opens } from '../parts/action';
import { DeployDialog } from '../parts/deploy';
import { Page } from '../parts/page';
import { State } from '../parts/state';
import { Timeline } from '../parts/timeline';
import { Problem } from '../parts/why';
import { href } from '../route';
import { AddMachine } from './machines';

const kinds: ChangeKind[] = ['NODE', 'INSTANCE', 'SERVICE', 'APP', 'CLUSTER', 'IMAGE', 'VOLUME_JOB'];
const minute = 60_000;

// Settled ignores a click on a button that has just moved up under the pointer, as it was meant for another problem.
function Settled({ position, children }: { position: number; children: ReactNode }): ReactNode {
  const { say } = useConsole();
  const last = useRef({ position, movedAt: -Infinity });
  useLayoutEffect(() => {
    if (last.current.position !== position) last.current = { position, movedAt: performance.now() };
  }, [position]);
  const guard = (event: MouseEvent): void => {
    const byPointer = event.detail > 0 && (event.target as Element).closest('button');
    if (!byPointer || event.timeStamp - last.current.movedAt > 1000) return;
    event.stopPropagation();
    say('The list has just changed, so the click was ignored.', true);
  };
  return <div onClickCapture={guard}>{children}</div>;
}

export function NowPage(): ReactNode {
  const cluster = useCluster();
  const why = cluster.why!;
  const since = Math.floor(cluster.now() / (5 * minute)) * 5 * minute - 60 * minute; // in steps, to keep the list
  const changes = useMemo(
    () => <Timeline filter={{ kinds, since: new Date(since).toISOString() }} first={10} empty="Nothing has changed." />,
    [since],
  );
  const more = why.problemCount - why.problems.length;
  return (
    <Page
      title={`${sentence(why.summary)}.`}
      beside={<State of={why} />}
      source={{ op: ClusterProblems, command: 'muster why' }}
      actions={
        cluster.lines.NODE.size === 0 ? (
          <AddMachine />
        ) : (
          cluster.lines.APP.size === 0 && (
            <Opens label="Deploy an app" look="primary" whole dialog={() => <DeployDialog />} />
          )
        )
      }
    >
      <p className="unseen" role="status">
        {why.summary}
      </p>
      {why.because.slice(Math.min(why.problemCount, 5)).map((note) => (
        <p key={note} className="muted">
          {sentence(note)}
        </p>
      ))}
      {why.problems.length > 0 && <h2 className="unseen">Problems, worst first</h2>}
      {why.problems.map((problem, position) => (
        <Settled key={problem.kind + problem.id} position={position}>
          <Problem of={problem} />
        </Settled>
      ))}
      {more > 0 && (
        <p>
          And {more} more. The lists of <a href={href('apps')}>apps</a>, <a href={href('machines')}>machines</a> and{' '}
          <a href={href('instances')}>instances and services</a> begin with them.
        </p>
      )}
      <h2>The last hour</h2>
      {changes}
    </Page>
  );
}
