import { Activity, Container, Server } from 'lucide-react';
import type { ReactNode } from 'react';
import { useCluster } from '../context';
import { Card } from '../parts/card';
import { countLines, Counts, CountsBar } from '../parts/counts';
import { Trouble } from '../parts/page';
import { href } from '../route';
import { GroupTable, useGroups } from '../service/groups';

const tiles = [
  { kind: 'NODE', title: 'Nodes', page: 'nodes', icon: Server },
  { kind: 'INSTANCE', title: 'Instances', page: 'instances', icon: Container },
  { kind: 'SERVICE', title: 'Services', page: 'services', icon: Activity },
] as const;

// HealthTiles counts the nodes, instances and services by severity.
export function HealthTiles(): ReactNode {
  const cluster = useCluster();
  return (
    <div className="home-tiles">
      {tiles.map((tile) => {
        const counts = countLines(cluster.all(tile.kind));
        return (
          <a key={tile.kind} className="card" href={href(tile.page)}>
            <span>
              <tile.icon /> {tile.title} <b>{counts.total.toLocaleString()}</b>
            </span>
            <Counts of={counts} />
            <CountsBar of={counts} />
          </a>
        );
      })}
    </div>
  );
}

const days = 30;

// WorstGroups shows the first groups of services, the worst first.
export function WorstGroups({ first }: { first: number }): ReactNode {
  const loaded = useGroups({ first, days });
  const groups = loaded.data?.serviceGroups;
  return (
    <Card
      icon={Activity}
      title="Services"
      actions={groups?.pageInfo.hasNextPage && <a href={href('services')}>All {groups.totalCount} groups</a>}
    >
      <Trouble of={loaded} />
      {groups && <GroupTable rows={groups.nodes} empty="There are no services." />}
    </Card>
  );
}
