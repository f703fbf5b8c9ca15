import {
  Archive,
  Box,
  CornerDownRight,
  Folder,
  Globe,
  HardDrive,
  type LucideIcon,
  Plug,
  Server,
  Workflow,
} from 'lucide-react';
import { type ReactNode, type SyntheticEvent, useState } from 'react';
import { useCluster } from '../context';
import { bytes, portRange, sentence, some, word } from '../format';
import { periods, type Reach, sum, useTraffic } from '../overview/traffic';
import type { Line } from '../line';
import { Emblem } from '../parts/card';
import { ExternalLink } from '../parts/link';
import { Name, State, type Verdict } from '../parts/state';
import { Ago } from '../parts/time';
import { prose } from '../prose';
import { href } from '../route';
import { type App, dependenciesOf, inOrder, isMounted, isProblem, type Project, specOf, type Volume } from './project';
import { Requests } from './requests';
import { type Wire, Wires } from './wires';

const mostNodes = 4; // of an app
const mostDots = 6; // of a node

interface Mount {
  name: string; // of a volume, or a path of the node
  path?: string;
  volume?: Volume;
}

// Row is an app with what leads to it, and what it mounts.
interface Row {
  app: App;
  replicas: Line[];
  ports: string[];
  mounts: Mount[];
}

function mountsOf(project: Project, app: App, volumes: Volume[]): Mount[] {
  const mounts = new Map<string, Mount>();
  for (const { name, hostPath, path } of specOf(app)?.volumes ?? [])
    mounts.set(name || hostPath, { name: name || hostPath, path });
  for (const volume of volumes.filter((v) => isMounted(v, project, app))) {
    mounts.set(volume.name, { ...mounts.get(volume.name), name: volume.name, volume });
  }
  return [...mounts.values()];
}

function portsOf(app: App): string[] {
  const ports = app.services.flatMap((service) => service.ports).filter((p) => p.port > 0);
  return [...new Set(ports.map((p) => portRange(p.port, p.count) + (p.protocol === 'UDP' ? '/udp' : '')))];
}

function wiresOf({ app, ports, mounts }: Row): Wire[] {
  const own = `app ${app.name}`;
  const down = isProblem(app) ? 'broken' : 'idle';
  const look = app.readyReplicas > 0 ? 'live' : down;
  const looks = { READY: look, PENDING: 'idle', FAILING: 'broken' } as const;
  return [
    ...dependenciesOf(app).map((name): Wire => ({ from: own, to: `app ${name}`, look: 'needs' })),
    ...app.hosts.map((host): Wire => ({ from: host.url, to: own, look: looks[host.status] })),
    ...ports.slice(0, 1).map((): Wire => ({ from: `ports ${app.name}`, to: own, look })),
    ...mounts.map((mount): Wire => ({ from: own, to: `volume ${mount.name}`, look: look === 'live' ? look : 'idle' })),
  ];
}

// Picture shows the way of a request: from hosts through apps to volumes.
export function Picture({ project, volumes }: { project: Project; volumes: Volume[] }): ReactNode {
  const { lines } = useCluster();
  const reach = useTraffic(periods[0], project.name).data?.apps;
  const [chosen, setChosen] = useState<string>();
  const choose = (event: SyntheticEvent): void =>
    setChosen((event.target as Element).closest<HTMLElement>('[data-box]')?.dataset.box);
  const rows = inOrder(project.apps).map((app): Row => ({
    app,
    replicas: app.services.flatMap((service) => lines.SERVICE.get(service.id) ?? []),
    ports: portsOf(app),
    mounts: mountsOf(project, app, volumes),
  }));
  const usersOf = ({ name }: Mount): string[] =>
    rows.filter((row) => row.mounts.some((mount) => mount.name === name)).map((row) => row.app.name);
  // The ports of an app are known once it has a replica.
  const isPrivate = rows.every((row) => row.app.services.length > 0 && row.app.hosts.length + row.ports.length === 0);
  const isStateless = rows.every((row) => row.mounts.length === 0);
  return (
    <div
      className="picture"
      onPointerMove={choose}
      onPointerLeave={() => setChosen(undefined)}
      onFocus={choose}
      onBlur={() => setChosen(undefined)}
    >
      <Wires wires={rows.flatMap(wiresOf)} chosen={chosen} />
      <div className="picture-row picture-titles" aria-hidden>
        <span>Domains</span>
        <span>Apps</span>
        <span>Volumes</span>
      </div>
      {rows.map((row, k) => (
        <div key={row.app.id} className="picture-row" role="group" aria-label={row.app.name}>
          <div className="picture-hosts">
            {row.app.hosts.map((host) => (
              <HostBox key={host.url} host={host} />
            ))}
            {row.ports.length > 0 && (
              <Tile
                id={`ports ${row.app.name}`}
                icon={Plug}
                title={`Port ${some(row.ports)}`}
                hint={<Address {...row} />}
              />
            )}
            {k === 0 && isPrivate && <p className="picture-none">No domain or port leads here</p>}
          </div>
          <AppBox {...row} reach={reach?.get(row.app.id)} />
          <div className="picture-volumes">
            {row.mounts
              .filter((mount) => usersOf(mount)[0] === row.app.name)
              .map((mount) => (
                <VolumeBox key={mount.name} {...mount} project={project.name} users={usersOf(mount)} />
              ))}
            {k === 0 && isStateless && <p className="picture-none">No volumes</p>}
          </div>
        </div>
      ))}
    </div>
  );
}

interface TileProps {
  id: string;
  icon: LucideIcon;
  title: ReactNode;
  hint: ReactNode;
  verdict?: Verdict;
  reason?: string;
  children?: ReactNode;
}

function Tile({ id, icon, title, hint, verdict, reason, children }: TileProps): ReactNode {
  return (
    <div className="picture-box" data-box={id} data-severity={verdict?.severity}>
      <div className="project-head">
        <Emblem icon={icon} />
        <div>
          <b>{title}</b>
          <small>
            <bdi>{hint}</bdi>
          </small>
        </div>
        {verdict && <State of={verdict} />}
      </div>
      {reason && (
        <small className="picture-reason clamp" title={reason}>
          <bdi>{sentence(prose(reason))}</bdi>
        </small>
      )}
      {children}
    </div>
  );
}

// Address says who reaches the ports of the replicas, and links to one that the browser may reach.
function Address({ replicas, ports }: Row): ReactNode {
  const published = replicas.filter((r) => r.audience);
  const found = published.find((r) => !r.address.startsWith('127.')) ?? published[0];
  if (!found) return 'Forwarded on the node';
  const reachable = !found.address.startsWith('127.') || /^(127\.|localhost$)/.test(location.hostname);
  const isTCP = ports.some((port) => found.address.endsWith(`:${port}`));
  return (
    <>
      {reachable && isTCP ? <ExternalLink url={`http://${found.address}`} /> : found.address}
      <br />
      {[...new Set(published.map((r) => r.audience))].join('; ')}
    </>
  );
}

function HostBox({ host }: { host: App['hosts'][number] }): ReactNode {
  const severity = host.severity.toLowerCase();
  const ready = host.redirectTo
    ? `Redirects to ${host.redirectTo.replace('https://', '')}`
    : `${host.url.split(':')[0]!.toUpperCase()} ready`;
  return (
    <Tile
      id={host.url}
      icon={host.redirectTo ? CornerDownRight : Globe}
      title={<ExternalLink url={host.url} />}
      hint={
        <>
          <i className={`project-dot ${severity}`} /> {host.state === 'READY' ? ready : word(host.state)}
        </>
      }
      reason={host.state === 'READY' ? '' : host.stateReason}
    />
  );
}

function AppBox({ app, replicas, reach }: Row & { reach?: Reach }): ReactNode {
  const { lines } = useCluster();
  const nodes = [...new Set(replicas.map((replica) => replica.nodeId))].filter(Boolean).sort();
  const needs = dependenciesOf(app);
  return (
    <Tile
      id={`app ${app.name}`}
      icon={Box}
      title={<Name kind="APP" id={app.id} name={app.name} />}
      hint={specOf(app)?.image}
      verdict={lines.APP.get(app.id) ?? app}
      reason={app.severity === 'BUSY' ? app.stateReason : ''}
    >
      {reach && sum(reach.requests) > 0 && <Requests {...reach} />}
      <div className="row project-foot">
        {nodes.slice(0, mostNodes).map((id) => (
          <span key={id} className="picture-node">
            <Server />
            <Name kind="NODE" id={id} />
            {replicas
              .filter((replica) => replica.nodeId === id)
              .slice(0, mostDots)
              .map((replica) => (
                <i
                  key={replica.id}
                  className={`project-dot ${replica.severity.toLowerCase()}`}
                  role="img"
                  title={`${replica.name}: ${word(replica.state)}`}
                />
              ))}
          </span>
        ))}
        {nodes.length > mostNodes && <span>+{nodes.length - mostNodes}</span>}
        {needs.length > 0 && (
          <span>
            <Workflow /> Needs {some(needs)}
          </span>
        )}
        <span>{app.state === 'COMPLETED' ? 'Ran once' : `${app.readyReplicas}/${app.replicas} ready`}</span>
      </div>
    </Tile>
  );
}

function VolumeBox({ name, path, volume, project, users }: Mount & { project: string; users: string[] }): ReactNode {
  const id = `volume ${name}`;
  if (name.startsWith('/')) return <Tile id={id} icon={Folder} title={<bdi>{name}</bdi>} hint="Bind mount" />;
  const facts = [
    users.length > 1 ? `Shared by ${some(users)}` : path,
    typeof volume?.size === 'number' && bytes(volume.size),
  ];
  return (
    <Tile
      id={id}
      icon={HardDrive}
      title={
        <bdi className="name">
          <a href={href('projects', project, { tab: 'data' })}>{name}</a>
        </bdi>
      }
      hint={facts.filter(Boolean).join(' · ')}
      verdict={volume && volume.status !== 'PRESENT' ? { state: volume.status, severity: 'CRITICAL' } : undefined}
    >
      {volume && (
        <div className="row project-foot">
          {volume.node && (
            <span className="picture-node">
              <Server />
              <Name kind="NODE" id={volume.node.id} />
            </span>
          )}
          <span>
            <Archive />{' '}
            {volume.lastBackup ? (
              <>
                Backup <Ago at={volume.lastBackup.at} />
              </>
            ) : (
              'No backup'
            )}
          </span>
        </div>
      )}
    </Tile>
  );
}
