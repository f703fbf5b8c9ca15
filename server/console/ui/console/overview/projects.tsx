import { Box, Copy, Globe, Layers } from 'lucide-react';
import type { ReactNode } from 'react';
import type { Cluster } from '../cluster';
import { useCluster, useConsole } from '../context';
import { compact, counted } from '../format';
import { addressOf, type Line, projectOf } from '../line';
import { ProjectState } from '../operations';
import { Card } from '../parts/card';
import { ExternalLink } from '../parts/link';
import { Name, State } from '../parts/state';
import { useOriginals } from '../project/originals';
import { ofKinds, useQuery } from '../query';
import { href } from '../route';
import { Bars, type Reach, sum } from './traffic';

const mostProjects = 6;
const mostApps = 8; // of a project

// findPublished returns the address of each app that has a port on its node.
function findPublished(cluster: Cluster): Map<string, string> {
  const found = new Map<string, string>();
  for (const service of cluster.all('SERVICE')) {
    if (service.appId && service.audience) found.set(service.appId, addressOf(service));
  }
  return found;
}

// Projects shows the apps by project. Of many it picks the worst, and it orders them by name so that they stay put.
export function Projects({ reach }: { reach?: Map<string, Reach> }): ReactNode {
  const cluster = useCluster();
  const { at } = useConsole();
  const originals = useOriginals();
  const published = findPublished(cluster);
  const projects = new Map<string, Line[]>();
  for (const app of cluster.all('APP')) {
    if (!projects.has(projectOf(app))) projects.set(projectOf(app), []);
    projects.get(projectOf(app))!.push(app);
  }
  return (
    <>
      {[...projects]
        .sort(([a], [b]) => Number(originals.has(a)) - Number(originals.has(b)))
        .slice(0, mostProjects)
        .sort(([a], [b]) => a.localeCompare(b))
        .map(([name, apps]) => (
          <Card
            key={name}
            icon={originals.has(name) ? Copy : Layers}
            hint={originals.has(name) && `Copy of ${originals.get(name)}`}
            title={<Name kind="PROJECT" id={name} />}
            actions={
              <>
                {!at && <StateOfProject name={name} />}
                {apps.length > mostApps ? (
                  <a href={href('projects', name)}>All {apps.length} apps</a>
                ) : (
                  <span className="muted">{counted(apps.length, 'app')}</span>
                )}
              </>
            }
          >
            <ul className="bare-list home-list">
              {apps
                .slice(0, mostApps)
                .sort((a, b) => a.name.localeCompare(b.name))
                .map((app) => (
                  <AppRow key={app.id} app={app} reach={reach?.get(app.id)} port={published.get(app.id)} />
                ))}
            </ul>
          </Card>
        ))}
      {projects.size > mostProjects && (
        <p>
          <a href={href('projects')}>All {projects.size} projects</a>
        </p>
      )}
    </>
  );
}

// StateOfProject shows nothing for a project that is well.
function StateOfProject({ name }: { name: string }): ReactNode {
  const project = useQuery(ProjectState, { name }, ofKinds('PROJECT', 'APP', 'PROBLEM')).data?.project;
  if (!project || project.severity === 'OK' || project.severity === 'IDLE') return null;
  return (
    <span title={project.stateReason}>
      <State of={project} />
    </span>
  );
}

function AppRow({ app, reach, port }: { app: Line; reach?: Reach; port?: string }): ReactNode {
  const { at } = useConsole();
  const [url, ...others] = at ? [] : (reach?.urls ?? []);
  const errors = sum(reach?.errors ?? []);
  return (
    <li className="home-app" data-id={app.id}>
      <span className={url ? 'emblem' : 'emblem idle'}>{url ? <Globe /> : <Box />}</span>
      <div className="home-label">
        <Name kind="APP" id={app.id} name={app.name.split('/').at(-1)} />
        <small>
          {url ? <ExternalLink url={url} /> : <bdi>{port ?? reach?.domainName}</bdi>}
          {others.length > 0 && ` +${others.length}`}
        </small>
      </div>
      {url && reach && (
        <div className="home-traffic">
          <Bars requests={reach.requests} errors={reach.errors} />
          <small>
            {compact(sum(reach.requests), 'request')}
            <span className={errors > 0 ? 'failed' : 'muted'}>
              {errors > 0 ? compact(errors, 'error') : 'no errors'}
            </span>
          </small>
        </div>
      )}
      <div className="home-state">
        <small className="muted" title="Replicas ready">
          {app.ready}/{app.count}
          <span className="unseen"> ready</span>
        </small>
        <State of={app} />
      </div>
    </li>
  );
}
