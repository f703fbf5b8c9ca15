import { Rocket } from 'lucide-react';
import type { ReactNode } from 'react';
import { useCluster } from '../context';
import { projectOf } from '../line';
import { HomeDeployments, type HomeDeploymentsQuery } from '../operations';
import { Card } from '../parts/card';
import { Trouble } from '../parts/page';
import { State, type Verdict } from '../parts/state';
import { Ago } from '../parts/time';
import { useOriginals } from '../project/originals';
import { ofKinds, useQuery } from '../query';
import { hrefOf } from '../route';

const mostDeployments = 5;

const outcomes: Record<string, Verdict> = {
  ROLLING_OUT: { state: 'DEPLOYING', severity: 'BUSY' },
  CURRENT: { state: 'DEPLOYED', severity: 'OK' },
  FAILED: { state: 'FAILED', severity: 'CRITICAL' },
};

interface Deployment {
  revision: number;
  at: string;
  appId: string;
  title: string;
  actor: string;
  status: string;
}

// listDeployments folds the changes of releases, newest first, into one entry for each rollout.
function listDeployments(result?: HomeDeploymentsQuery): Deployment[] {
  const found: Deployment[] = [];
  const latest = new Map<string, string>(); // the last status of a release after the rollout that is looked for
  for (const {
    node: { change },
  } of result?.timeline?.edges ?? []) {
    if (!change?.release || change.deleted || change.status === change.previousStatus) continue;
    const { revision, at, objectId, release, previousStatus: again } = change;
    const status = latest.get(objectId) ?? change.status;
    latest.set(objectId, status);
    if (change.status !== 'ROLLING_OUT') continue;
    latest.delete(objectId);
    const first = release.restartOf > 0 ? 'Restart' : `Release ${release.number}`;
    const title = again ? `Back to release ${release.number}` : first;
    found.push({ revision, at, appId: release.appId, title, actor: again ? change.actor : release.actor, status });
  }
  return found;
}

export function Deployments(): ReactNode {
  const { at, lines } = useCluster();
  const loaded = useQuery(HomeDeployments, { until: at }, ofKinds('RELEASE'));
  const originals = useOriginals();
  const shown = listDeployments(loaded.data)
    .filter((d) => lines.APP.get(d.appId) && !originals.has(projectOf(lines.APP.get(d.appId)!)))
    .slice(0, mostDeployments);
  return (
    <Card icon={Rocket} title="Deployments">
      <Trouble of={loaded} />
      {loaded.data && shown.length === 0 && <p className="muted">Nothing was deployed recently.</p>}
      <ul className="home-list" hidden={shown.length === 0}>
        {shown.map((d) => (
          <li key={d.revision} className="home-deployment">
            <div className="home-label">
              <bdi className="name">
                <a href={hrefOf('APP', d.appId, { tab: 'releases' })}>{lines.APP.get(d.appId)?.name}</a>
              </bdi>
              <small>
                {d.title} · <Ago at={d.at} />
                {d.actor !== 'muster' && (
                  <>
                    {' '}
                    · <bdi>{d.actor.replace(/ \(browser\)$/, '')}</bdi>
                  </>
                )}
              </small>
            </div>
            <State of={outcomes[d.status] ?? { state: d.status, severity: 'IDLE' }} />
          </li>
        ))}
      </ul>
    </Card>
  );
}
