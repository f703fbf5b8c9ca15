import { CircleCheck } from 'lucide-react';
import { type MouseEvent, type ReactNode, useLayoutEffect, useRef, useState } from 'react';
import type { Cluster } from '../cluster';
import { useCluster, useConsole, useMay } from '../context';
import { counted, sentence } from '../format';
import { Deployments } from '../overview/deployments';
import { Figures } from '../overview/figures';
import { HealthTiles, WorstGroups } from '../overview/health';
import { Nodes } from '../overview/nodes';
import { Projects } from '../overview/projects';
import { DeployLinks, FirstSteps } from '../overview/start';
import { type Period, periods, useTraffic } from '../overview/traffic';
import { ClusterProblems, type ExplanationFragment } from '../operations';
import { FailingRequests, mostlyFail } from '../parts/failing';
import { Operations } from '../parts/operations';
import { Page, Trouble } from '../parts/page';
import { Options } from '../parts/resource';
import { Notice, Problem } from '../parts/why';
import { isConditionOf } from '../prose';
import { href, setParam, useRoute } from '../route';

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

// NowPage is the first page: the problems, and then what runs.
export function NowPage(): ReactNode {
  const cluster = useCluster();
  const { why, lines, at } = cluster;
  const asked = useRoute().params.get('span');
  const period = periods.find((p) => p.span === asked) ?? periods[1];
  const seesApps = useMay('VIEWER', true);
  const hasApps = lines.APP.size > 0;
  const hasOtherServices = cluster.all('SERVICE').some((line) => !line.appId);
  const [failing, setFailing] = useState(0);
  const well = why!.problemCount === 0;
  const verdict = failing > 0 ? `Requests to ${counted(failing, 'app')} have failed` : 'Nothing is wrong';
  return (
    <Page
      title={well ? verdict : sentence(why!.summary)}
      beside={well && failing === 0 && <CircleCheck className="all-well" />}
      below={describeSize(cluster)}
      source={{ op: ClusterProblems, command: 'muster why' }}
      actions={
        hasApps &&
        !at && (
          <>
            <select aria-label="Period" value={period.span} onChange={(event) => setParam('span', event.target.value)}>
              <Options of={periods.map((p) => [p.span, p.title])} />
            </select>
            <DeployLinks project="New project" />
          </>
        )
      }
    >
      <HealthTiles />
      <Problems />
      {hasOtherServices && !at && <WorstGroups first={hasApps ? 5 : 10} />}
      {hasApps && <Running period={period} onFailing={setFailing} />}
      {!hasApps && (
        <div className="home">
          {seesApps && <FirstSteps />}
          <div>
            <Nodes />
          </div>
        </div>
      )}
    </Page>
  );
}

function describeSize({ lines: { NODE, INSTANCE, SERVICE, APP } }: Cluster): string {
  if (NODE.size > 0)
    return `${counted(APP.size, 'app')} and ${counted(INSTANCE.size, 'instance')} on ${counted(NODE.size, 'node')}`;
  return SERVICE.size > 0
    ? `${counted(SERVICE.size, 'service')} and no nodes`
    : 'No node has joined yet, and no service is registered.';
}

// Running shows the apps with their traffic. It tells onFailing how many healthy apps answer mostly with errors.
function Running({ period, onFailing }: { period: Period; onFailing: (apps: number) => void }): ReactNode {
  const { at, lines } = useCluster();
  const traffic = useTraffic(period);
  const failing = [...(traffic.data?.apps ?? [])].filter(
    ([id, { recent }]) => !at && lines.APP.get(id)?.severity === 'OK' && mostlyFail(recent),
  );
  useLayoutEffect(() => {
    onFailing(failing.length);
    return () => onFailing(0);
  }, [onFailing, failing.length]);
  return (
    <>
      {traffic.error && <Trouble of={traffic} />}
      {failing.map(([id, { recent }]) => (
        <FailingRequests key={id} id={id} requests={recent} />
      ))}
      {!at && <Figures traffic={traffic.data?.total} period={period} />}
      <div className="home">
        <div>
          <Projects reach={traffic.data?.apps} />
        </div>
        <div>
          <Nodes />
          <Operations />
          <Deployments />
        </div>
      </div>
    </>
  );
}

function Problems(): ReactNode {
  const why = useCluster().why!;
  const more = why.problemCount - why.problems.length;
  // The condition of a node is told in the node's entry only.
  const told = why.problems.flatMap((p) => (p.kind === 'NODE' ? p.because.filter((r) => isConditionOf(p.id, r)) : []));
  const withoutRepeats = (p: ExplanationFragment): ExplanationFragment =>
    p.kind === 'NODE' ? p : { ...p, because: p.because.filter((reason) => !told.includes(reason)) };
  return (
    <>
      <p className="unseen" role="status">
        {why.summary}
      </p>
      {why.problems.length > 0 && <h2 className="unseen">Problems, worst first</h2>}
      {why.problems.map((problem, position) => (
        <Settled key={keyOf(problem, why.problems)} position={position}>
          <Problem of={withoutRepeats(problem)} />
        </Settled>
      ))}
      {more > 0 && (
        <p>
          And {more} more. The lists of <a href={href('apps')}>apps</a>, <a href={href('nodes')}>nodes</a>,{' '}
          <a href={href('instances')}>instances</a> and <a href={href('services')}>services</a> begin with them.
        </p>
      )}
      {why.notices.map((notice) => (
        <Notice key={keyOf(notice, why.notices)} of={notice} />
      ))}
    </>
  );
}

// keyOf numbers the entries that differ only in their texts, such as two missing volumes of one node.
function keyOf(entry: ExplanationFragment, all: ExplanationFragment[]): string {
  const nameOf = (p: ExplanationFragment): string => [p.kind, p.id, p.name, p.code].join(' ');
  return `${nameOf(entry)} ${all.filter((p) => nameOf(p) === nameOf(entry)).indexOf(entry)}`;
}
