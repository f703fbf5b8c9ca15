import type { ProjectPageQuery, ProjectVolumesQuery } from '../operations';
import type { NodeOf } from '../query';
import type { Verdict } from '../parts/state';

export type Project = NonNullable<ProjectPageQuery['project']>;
export type App = Project['apps'][number];
export type Volume = NodeOf<ProjectVolumesQuery>;

export const isProblem = ({ severity }: Verdict): boolean => severity === 'CRITICAL' || severity === 'WARNING';

export const specOf = (app: App): App['releases'][number]['spec'] | undefined =>
  (app.releases.find((release) => release.number === app.targetRelease) ?? app.releases[0])?.spec;

export const dependenciesOf = (app: App): string[] => app.member?.dependsOn.map((d) => d.app) ?? [];

// inOrder puts each app before its dependencies, and those with hosts first.
export function inOrder(apps: App[]): App[] {
  const byName = new Map(apps.map((app) => [app.name, app]));
  const needed = new Set(apps.flatMap(dependenciesOf));
  const rank = (app: App): number => (needed.has(app.name) ? 2 : Math.sign(app.hosts.length));
  const ordered: App[] = [];
  const visit = (name: string): void => {
    const app = byName.get(name);
    if (!app) return;
    byName.delete(name);
    dependenciesOf(app).reverse().forEach(visit);
    ordered.unshift(app);
  };
  for (const app of [...apps].sort((a, b) => rank(a) - rank(b) || b.name.localeCompare(a.name))) visit(app.name);
  return ordered;
}

// isMounted reports whether an app mounts a volume, also one that its image declares.
export const isMounted = (volume: Volume, project: Project, app: App): boolean =>
  volume.usedByApps.nodes.some((user) => user.project.toLowerCase() === project.name && user.name === app.name);

// volumeNamesOf returns the names of the volumes of a project, and of those that it has yet to create.
export function volumeNamesOf(project: Project, volumes: Volume[]): string[] {
  const names = [
    ...volumes.map((v) => v.name),
    ...project.apps.flatMap((app) => specOf(app)?.volumes.map((mount) => mount.name) ?? []),
    ...(project.applied?.volumes ?? []),
    ...(project.applied?.binds.map((bind) => bind.volume) ?? []),
  ];
  return [...new Set(names.filter(Boolean))];
}
