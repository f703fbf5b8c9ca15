import { Rocket } from 'lucide-react';
import type { ReactNode } from 'react';
import { useCluster } from '../context';
import { projectOf } from '../line';
import { HomeDeployments, type HomeDeploymentsQuery, HomeVersions } from '../operations';
import { Card } from '../parts/card';
import { Trouble } from '../parts/page';
import { State, type Verdict } from '../parts/state';
import { Ago } from '../parts/time';
import { useOriginals } from '../project/originals';
import { ofKinds, useList, useQuery } from '../query';
import { hrefOf } from '../route';

const mostDeployments = 5;
// Rehearsals and test restores fill the timeline with the releases of their copies.
const mostPages = 10;

type Logged = NonNullable<HomeDeploymentsQuery['timeline']>['nodes'][number];

const outcomes: Record<string, Verdict> = {
  ROLLING_OUT: { state: 'DEPLOYING', severity: 'BUSY' },
  CURRENT: { state: 'DEPLOYED', severity: 'OK' },
  BROKEN: { state: 'BROKEN', severity: 'CRITICAL' },
  FAILED: { state: 'FAILED', severity: 'CRITICAL' },
};

interface Deployment {
  revision: number;
  at: string;
  appId: string;
  release: number;
  title: string;
  actor: string;
  status: string;
}

// listDeployments folds the changes of releases, newest first, into one entry for each rollout.
function listDeployments(entries: Logged[]): Deployment[] {
  const found: Deployment[] = [];
  const latest = new Map<string, string>(); // the last status of a release after the rollout that is looked for
  for (const { change } of entries) {
    if (!change?.release || change.deleted || change.status === change.previousStatus) continue;
    const { revision, at, objectId, release, previousStatus: again } = change;
    const status = latest.get(objectId) ?? change.status;
    latest.set(objectId, status);
    if (change.status !== 'ROLLING_OUT') continue;
    latest.delete(objectId);
    const first = release.restartOf > 0 ? 'Restart' : `Release ${release.number}`;
    const title = again ? `Back to release ${release.number}` : first;
    found.push({
      revision,
      at,
      appId: release.appId,
      release: release.number,
      title,
      actor: again ? change.actor : release.actor,
      status,
    });
  }
  return found;
}

// Entry shows a rollout with the verdict on the version of its project that has brought it.
function Entry({ of: d, path, project }: { of: Deployment; path: string; project: string }): ReactNode {
  const versions = useQuery(HomeVersions, { project }, ofKinds('PROJECT_VERSION')).data?.project?.versions ?? [];
  const withRelease = versions.filter((v) =>
    v.apps.some((app) => app.name === path.split('/').at(-1) && app.release === d.release),
  );
  const restored = withRelease.at(-1)?.rollbackOf;
  const hasRun = d.status === 'CURRENT' || d.status === 'REPLACED';
  const isBroken = hasRun && withRelease.length > 0 && withRelease.every((v) => v.verdict?.result === 'BROKEN');
  return (
    <li className="home-deployment">
      <div className="home-label">
        <bdi className="name">
          <a href={hrefOf('APP', d.appId, { tab: 'releases' })}>{path}</a>
        </bdi>
        <small>
          {restored ? `Back to version ${restored}` : d.title} · <Ago at={d.at} />
          {d.actor !== 'muster' && (
            <>
              {' '}
              · <bdi>{d.actor.replace(/ \(browser\)$/, '')}</bdi>
            </>
          )}
        </small>
      </div>
      <State of={outcomes[isBroken ? 'BROKEN' : d.status] ?? { state: d.status, severity: 'IDLE' }} />
    </li>
  );
}

export function Deployments(): ReactNode {
  const { at, lines } = useCluster();
  const originals = useOriginals();
  const choose = (entries: Logged[]): Deployment[] =>
    listDeployments(entries)
      .filter((d) => lines.APP.get(d.appId) && !originals.has(projectOf(lines.APP.get(d.appId)!)))
      .slice(0, mostDeployments);
  const loaded = useList(
    HomeDeployments,
    { until: at },
    {
      concerns: ofKinds('RELEASE'),
      pages: mostPages,
      suffices: (entries) => choose(entries).length === mostDeployments,
    },
  );
  const shown = choose(loaded.data ?? []);
  return (
    <Card icon={Rocket} title="Deployments">
      <Trouble of={loaded} />
      {loaded.data && shown.length === 0 && (
        <p className="muted">
          {loaded.more ? 'The timeline has the earlier deployments.' : 'Nothing was deployed recently.'}
        </p>
      )}
      <ul className="bare-list home-list" hidden={shown.length === 0}>
        {shown.map((d) => {
          const app = lines.APP.get(d.appId)!;
          return <Entry key={d.revision} of={d} path={app.name} project={projectOf(app)} />;
        })}
      </ul>
    </Card>
  );
}
