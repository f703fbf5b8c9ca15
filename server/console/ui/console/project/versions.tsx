import { FileCode2, Undo2 } from 'lucide-react';
import type { ReactNode } from 'react';
import { some } from '../format';
import * as api from '../operations';
import { Opens } from '../parts/action';
import { Code } from '../parts/copy';
import { Ask } from '../parts/dialog';
import { Trouble } from '../parts/page';
import { Note } from '../parts/resource';
import { State, type Verdict } from '../parts/state';
import { Table } from '../parts/table';
import { Ago } from '../parts/time';
import { useQuery } from '../query';
import type { Project } from './project';
import { RollbackDialog } from './rollback';

type Version = Project['versions'][number];

// hasDrifted reports whether an app was changed on its own after the latest version had completed.
export function hasDrifted({ versions: [latest], apps }: Project): boolean {
  const isIntact = (wanted: Version['apps'][number]): boolean =>
    apps.some(
      (app) => app.name === wanted.name && app.targetRelease === wanted.release && app.replicas === wanted.replicas,
    );
  return latest !== undefined && latest.completed && !latest.apps.every(isIntact);
}

// stateOf gives the latest version the severity of its project. Earlier ones need no attention.
function stateOf(project: Project, version: Version): Verdict {
  const isLatest = version === project.versions[0];
  const severity = isLatest ? project.severity : 'IDLE';
  if (version.verdict?.result === 'BROKEN') return { state: 'BROKEN', severity };
  if (!isLatest) return { state: version.completed ? 'REPLACED' : 'NOT_COMPLETED', severity };
  if (!version.completed) return project;
  if (version.verdict?.result === 'PENDING') return { state: 'CHECKING', severity };
  return { state: hasDrifted(project) ? 'CHANGED_SINCE' : 'CURRENT', severity };
}

function describeChanges(version: Version, all: Version[]): string {
  if (version.rollbackOf > 0) return `Rollback to version ${version.rollbackOf}`;
  const before = all.find((other) => other.number === version.number - 1)?.apps;
  if (!before) return `Deployed ${some(version.apps.map((app) => app.name))}`;
  const groups = {
    Added: version.apps.filter((app) => !before.some((old) => old.name === app.name)),
    Updated: version.apps.filter((app) => before.some((old) => old.name === app.name && old.release !== app.release)),
    Scaled: version.apps.filter((app) => before.some((old) => old.name === app.name && old.replicas !== app.replicas)),
    Removed: before.filter((old) => !version.apps.some((app) => old.name === app.name)),
  };
  const parts = Object.entries(groups).filter(([, apps]) => apps.length > 0);
  return parts.map(([verb, apps]) => `${verb} ${some(apps.map((app) => app.name))}`).join(' · ') || 'No new releases';
}

export function Commit({ of }: { of: NonNullable<Version['commit']> }): ReactNode {
  const tree = of.clean ? 'clean' : 'modified';
  return (
    <span>
      <code title={of.hash}>{of.hash.slice(0, 7)}</code> <bdi>{of.subject}</bdi> (
      {of.clean === null ? 'not checked' : tree})
    </span>
  );
}

export function Versions({ project }: { project: Project }): ReactNode {
  const { name, versions } = project;
  const actions = (v: Version): ReactNode => (
    <div className="row">
      <Opens
        label="File"
        about={`of version ${v.number}`}
        icon={FileCode2}
        look="small"
        whole
        dialog={() => <FileDialog name={name} version={v.number} />}
      />
      {(v !== versions[0] || hasDrifted(project)) && (
        <Opens
          label="Roll back"
          about={`to version ${v.number}`}
          icon={Undo2}
          look="small"
          whole
          dialog={() => <RollbackDialog project={project} version={v.number} />}
        />
      )}
    </div>
  );
  return (
    <Table
      label="versions"
      rows={versions}
      id={(v) => String(v.number)}
      empty="It has no versions."
      columns={[
        { title: 'Version', cell: (v) => <b>{v.number}</b> },
        { title: 'State', cell: (v) => <State of={stateOf(project, v)} /> },
        {
          title: 'Changes',
          long: true,
          cell: (v) => (
            <>
              {describeChanges(v, versions)}
              <Note>{v.verdict?.reason}</Note>
              <Note>{v.commit && <Commit of={v.commit} />}</Note>
            </>
          ),
        },
        { title: 'Created', cell: (v) => <Ago at={v.createdAt} /> },
        { title: 'By', wide: true, cell: (v) => <bdi>{v.actor}</bdi> },
        { title: 'Actions', cell: actions },
      ]}
    />
  );
}

interface Props {
  name: string;
  version: number;
}

function FileDialog({ name, version }: Props): ReactNode {
  const loaded = useQuery(api.ComposeSource, { name, version });
  const file = loaded.data?.composeFile;
  return (
    <Ask title={`The file of version ${version}`} large>
      <Trouble of={loaded} />
      {file && <Code text={file.text} what="the file" />}
      {file === null && <p>This version was not pasted, so the server does not have its file.</p>}
    </Ask>
  );
}
