import { Box, Copy, Layers, Plus } from 'lucide-react';
import { type ReactNode, useState } from 'react';
import { useConsole, useMay } from '../context';
import { counted } from '../format';
import { periods, type Reach, sum, useTraffic } from '../overview/traffic';
import { ProjectList, type ProjectSummaryFragment } from '../operations';
import { WhoCan } from '../parts/action';
import { Empty } from '../parts/card';
import { ExternalLink } from '../parts/link';
import { Page, Trouble } from '../parts/page';
import { SearchBox } from '../parts/resource';
import { Name, State } from '../parts/state';
import { Ago } from '../parts/time';
import { type Concerns, ofKinds, useList } from '../query';
import { href } from '../route';
import { PastApps } from './past';
import { isProblem } from './project';
import { Requests } from './requests';

const mostApps = 5; // of a card
const fewProjects = 6; // need no filter

const concerns: Concerns = (update) =>
  ofKinds('PROJECT', 'PROJECT_COPY', 'APP')(update) || update.updated.some((line) => line.kind === 'APP');

export function ProjectsPage(): ReactNode {
  const { at } = useConsole();
  const may = useMay('OPERATOR', true);
  const [filter, setFilter] = useState('');
  const loaded = useList(ProjectList, {}, { concerns, pages: filter ? Infinity : 3 });
  const reach = useTraffic(periods[0]).data?.apps;
  if (at) return <PastApps />;
  const all = loaded.data?.filter((p) => p.name !== 'main' || p.apps.length > 0) ?? [];
  const shown = all.filter((p) =>
    [p, ...p.apps].some(({ name }) => name.toLowerCase().includes(filter.trim().toLowerCase())),
  );
  const create = may ? (
    <a className="button primary" href={href('new-project')}>
      <Plus />
      New project
    </a>
  ) : (
    <WhoCan whole what="deploy projects" />
  );
  return (
    <Page
      title="Projects"
      actions={all.length > 0 && create}
      source={{ op: ProjectList, command: 'muster project list' }}
    >
      <Trouble of={loaded} />
      {loaded.data && all.length === 0 && (
        <Empty icon={Layers} title="No projects yet" actions={create}>
          A project is a group of apps with their domains and data. Paste a Compose file to create one.
        </Empty>
      )}
      {(all.length > fewProjects || filter) && (
        <div className="row tools">
          <SearchBox
            label="Filter projects"
            placeholder="Filter by project or app"
            value={filter}
            onChange={setFilter}
          />
          <span className="muted" role="status">
            {counted(shown.length, 'project')}
          </span>
        </div>
      )}
      <div className="project-cards">
        {shown.map((p) => (
          <ProjectCard key={p.name} project={p} reach={p.apps.flatMap((app) => reach?.get(app.id) ?? [])} />
        ))}
      </div>
      {loaded.more && (
        <p>
          <button onClick={loaded.more}>Show more</button>
        </p>
      )}
    </Page>
  );
}

function ProjectCard({ project, reach }: { project: ProjectSummaryFragment; reach: Reach[] }): ReactNode {
  const urls = reach.flatMap((app) => app.urls);
  const total = (kind: 'requests' | 'errors'): number[] =>
    reach[0]?.[kind].map((_, k) => sum(reach.map((app) => app[kind][k]!))) ?? [];
  const apps = [...project.apps].sort(
    (a, b) => Number(isProblem(b)) - Number(isProblem(a)) || a.name.localeCompare(b.name),
  );
  const [url] = [...urls].sort((a, b) => a.length - b.length);
  const [latest] = project.versions;
  return (
    <article className="card project-card" data-id={project.name}>
      <div className="project-head">
        <span className="emblem">{project.copy ? <Copy /> : <Layers />}</span>
        <div>
          <h2>
            <Name kind="PROJECT" id={project.name} />
          </h2>
          <small>
            {project.copy && `Copy of ${project.copy.copyOf} · `}
            {url ? <ExternalLink url={url} /> : 'No domain'}
            {urls.length > 1 && ` +${urls.length - 1}`}
          </small>
        </div>
        <State of={project} />
      </div>
      <ul>
        {apps.slice(0, mostApps).map((app) => (
          <li key={app.id}>
            <Box />
            <Name kind="APP" id={app.id} name={app.name} />
            {app.severity === 'OK' ? (
              <small>
                <i className="project-dot ok" /> {app.readyReplicas}/{app.replicas} ready
              </small>
            ) : (
              <State of={app} />
            )}
          </li>
        ))}
      </ul>
      {url && <Requests requests={total('requests')} errors={total('errors')} />}
      <div className="row project-foot">
        <span>{counted(apps.length, 'app')}</span>
        {project.copy && (
          <span>
            Expires <Ago at={project.copy.expiresAt} />
          </span>
        )}
        {latest && !project.copy && (
          <span>
            Version {project.applied?.version} · <Ago at={latest.createdAt} />
          </span>
        )}
      </div>
    </article>
  );
}
