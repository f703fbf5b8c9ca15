import { Archive, Clock, FileCode2, GitCommitHorizontal, Layers, LifeBuoy, Lock, Undo2 } from 'lucide-react';
import type { ReactNode } from 'react';
import { useConsole, useMay } from '../context';
import { quoted, sentence, some } from '../format';
import { projectOf } from '../line';
import * as api from '../operations';
import { Volumes } from '../pages/data';
import { Action, Opens } from '../parts/action';
import { Empty } from '../parts/card';
import { AppLogs } from '../parts/logs';
import { Operations } from '../parts/operations';
import { Page, Trouble } from '../parts/page';
import { Sections } from '../parts/sections';
import { Name, State } from '../parts/state';
import { Ago } from '../parts/time';
import { type Concerns, ofKinds, useList, useQuery } from '../query';
import { prose, withoutRepetition } from '../prose';
import { href } from '../route';
import { Actions } from './actions';
import { Copies, CopyNotice } from './copies';
import { Following } from './following';
import { PastApps } from './past';
import { Picture } from './picture';
import { type App, inOrder, isProblem, type Project, volumeNamesOf } from './project';
import { RehearsalNotice, Rehearsals } from './rehearsal';
import { OffersUndo, RollbackDialog, UndoNotice } from './rollback';
import { Variables } from './variables';
import { Commit, hasDrifted, Versions } from './versions';

// The states of hosts and the sizes of volumes can change without an event.
const pollEvery = 5000;

export function ProjectPage({ name }: { name: string }): ReactNode {
  const { at, present } = useConsole();
  const mayDeploy = useMay('OPERATOR', true);
  const isOwn = (id: string): boolean => {
    const app = present.lines.APP.get(id);
    return app !== undefined && projectOf(app).toLowerCase() === name.toLowerCase();
  };
  const concerns: Concerns = (update) =>
    ofKinds('PROJECT', 'PROJECT_VERSION', 'PROJECT_COPY', 'HOST', 'CERTIFICATE')(update) ||
    update.updated.some((line) => isOwn(line.appId || line.id)) ||
    update.removed.some((line) => line.kind === 'APP');
  const loaded = useQuery(api.ProjectPage, { name }, concerns, pollEvery);
  const stored = useList(
    api.ProjectVolumes,
    { name },
    { concerns: ofKinds('VOLUME', 'PROJECT'), pages: Infinity, every: pollEvery },
  );
  const rehearsals = useQuery(api.RehearsalList, { project: name }, ofKinds('REHEARSAL'));
  const project = loaded.data?.project;
  const above = <a href={href('projects')}>Projects</a>;
  if (at) return <PastApps project={name} />;
  if (!project) {
    return (
      <Page title={name} above={above}>
        <Trouble of={loaded} />
        {loaded.data && (
          <Empty icon={Layers} title="No such project">
            It was removed, or this key cannot see it.
          </Empty>
        )}
      </Page>
    );
  }
  const volumes = stored.data ?? [];
  const volumeNames = volumeNamesOf(project, volumes);
  const hasApps = project.apps.length > 0;
  const isOriginal = project.versions.length > 0 && !project.copy;
  return (
    <Page
      title={project.name}
      above={above}
      beside={<State of={project} />}
      below={<Origin project={project} />}
      actions={<Actions project={project} />}
      source={{ op: api.ProjectPage, variables: { name }, command: `muster project show ${quoted(name)}` }}
    >
      <Trouble of={{ ...loaded, error: loaded.error ?? stored.error }} />
      {project.copy && <CopyNotice copy={project.copy} app={inOrder(project.apps)[0]?.name} />}
      {project.applied?.undo && <UndoNotice undo={project.applied.undo} />}
      <RehearsalNotice of={rehearsals.data?.rehearsals[0]} />
      <Problems project={project} />
      <Operations project={name} />
      <Sections
        label="Parts of the project"
        parts={{
          Overview: hasApps ? (
            <Picture project={project} volumes={volumes} />
          ) : (
            <Empty icon={Layers} title="No apps">
              {volumeNames.length > 0 &&
                project.applied &&
                'Its volumes are kept, and the next deployment uses them again.'}
            </Empty>
          ),
          Logs: hasApps && <AppLogs apps={project.apps} />,
          Versions: project.versions.length > 0 && <Versions project={project} />,
          Updates: isOriginal && (
            <>
              <Following name={project.name} />
              <Rehearsals project={project.name} loaded={rehearsals} />
            </>
          ),
          Copies: (isOriginal || project.copies.length > 0) && <Copies project={project} volumes={volumeNames} />,
          Variables: mayDeploy && project.applied && <Variables project={project.name} />,
          Data: volumeNames.length > 0 && (
            <>
              {hasApps && !project.copy && (
                <div className="row project-bar">
                  <span className="muted">
                    A backup of the project takes the volumes of each node at the same moment.
                  </span>
                  <Action label="Back up all" icon={Archive} whole op={api.BackUpProject} variables={{ name }} />
                </div>
              )}
              <Volumes only={volumeNames} />
            </>
          ),
        }}
      />
    </Page>
  );
}

function Origin({
  project: {
    applied,
    versions: [latest],
    closed,
    allowed,
    copy,
  },
}: {
  project: Project;
}): ReactNode {
  return (
    <div className="row project-facts">
      {latest && (
        <span>
          <Clock /> Version {latest.number} · <Ago at={latest.createdAt} />
        </span>
      )}
      {latest?.commit && (
        <span>
          <GitCommitHorizontal /> <Commit of={latest.commit} />
        </span>
      )}
      {applied?.source && (
        <span>
          <FileCode2 /> From <bdi>{applied.source}</bdi>
        </span>
      )}
      {closed && !copy && (
        <span>
          <Lock /> Private: closed to other projects{allowed.length > 0 && `, except ${some(allowed)}`}
        </span>
      )}
    </div>
  );
}

const failedRelease = (app: App): App['releases'][number] | undefined =>
  app.releases.find((release) => release.number === app.latestRelease && release.status === 'FAILED');

function reasonOf(app: App): string {
  const failed = failedRelease(app);
  return failed && app.state === 'ROLLED_BACK'
    ? `release ${failed.number} has failed: ${failed.statusReason}`
    : app.stateReason;
}

function Reason({ app, above }: { app: App; above: App[] }): ReactNode {
  const reason = reasonOf(app);
  const lastLine = failedRelease(app)?.output.trimEnd().split('\n').at(-1) ?? '';
  return (
    <>
      <bdi className="clamp">{sentence(prose(withoutRepetition(reason, above.map(reasonOf))))}</bdi>
      {!reason.includes(lastLine) && <pre>{lastLine}</pre>}
    </>
  );
}

function Problems({ project }: { project: Project }): ReactNode {
  const {
    name,
    applied,
    versions: [latest],
  } = project;
  const apps = inOrder(project.apps).filter(isProblem).reverse();
  const isBroken = applied?.verdict?.result === 'BROKEN' && applied.status !== 'STOPPED';
  const hasOwnReason = project.state === 'CHECKING' || (isProblem(project) && apps.length === 0 && !isBroken);
  if (apps.length === 0 && !isBroken && !hasOwnReason) return null;
  const hasFailed = applied?.status === 'FAILED' && !latest?.completed;
  const former = hasFailed || isBroken ? applied.formerVersion : 0;
  const good = latest?.completed && !isBroken && hasDrifted(project) ? latest.number : former;
  const recover = `muster project recover ${name}`;
  return (
    <section className={`card row project-problems ${project.severity.toLowerCase()}`} aria-label="Problems">
      <ul className="bare-list">
        {hasOwnReason && (
          <li>
            <State of={project} /> <bdi>{project.stateReason}</bdi>
          </li>
        )}
        {isBroken && (
          <li>
            <State of={{ state: 'BROKEN', severity: 'CRITICAL' }} /> Version {applied.version}:{' '}
            <bdi>{applied.verdict?.reason}</bdi>
          </li>
        )}
        {apps.slice(0, 5).map((app, k) => (
          <li key={app.id}>
            <State of={app} /> <Name kind="APP" id={app.id} name={app.name} />
            <Reason app={app} above={apps.slice(0, k)} />
          </li>
        ))}
      </ul>
      <div className="row">
        <a className="button" href={href('projects', name, { tab: 'logs' })}>
          Read the log
        </a>
        {good > 0 && (
          <Opens
            label={`Roll back to version ${good}`}
            icon={Undo2}
            whole
            dialog={() => <RollbackDialog project={project} version={good} />}
          />
        )}
        <OffersUndo project={project} />
        {apps.some((app) => app.member && ['NODE_LOST', 'VOLUME_LOST', 'VOLUME_MISSING'].includes(app.reasonCode)) && (
          <Action
            label="Recover"
            about={name}
            icon={LifeBuoy}
            whole
            op={api.RecoverProject}
            variables={{ name }}
            command={recover}
            asks
          />
        )}
      </div>
    </section>
  );
}
