import { Server } from 'lucide-react';
import type { ReactNode } from 'react';
import { useCluster } from '../context';
import { cores, counted, mebibytes } from '../format';
import { HomeNode } from '../operations';
import { Card } from '../parts/card';
import { Bar, Name, State } from '../parts/state';
import { useQuery } from '../query';
import { href } from '../route';

const mostNodes = 4;

// Nodes shows the first nodes, the worst first.
export function Nodes(): ReactNode {
  const cluster = useCluster();
  const all = cluster.all('NODE');
  if (all.length === 0) return null;
  return (
    <Card
      icon={Server}
      title="Nodes"
      actions={all.length > mostNodes && <a href={href('nodes')}>All {all.length} nodes</a>}
    >
      <ul className="bare-list home-list">
        {all.slice(0, mostNodes).map((line) => (
          <li key={line.id} className="home-node">
            <div className="home-label">
              <span>
                <Name kind="NODE" id={line.id} /> <small>· {counted(line.count, 'instance')}</small>
              </span>
            </div>
            <State of={line} />
            {!cluster.at && !line.stale && <Load id={line.id} />}
          </li>
        ))}
      </ul>
    </Card>
  );
}

// Load shows what is in use on a whole node.
export function Load({ id }: { id: string }): ReactNode {
  const usage = useQuery(HomeNode, { id }, undefined, 5000).data?.node?.usage;
  const whole = usage?.hardware;
  return (
    <dl className="home-load">
      <Gauge title="CPU" used={usage?.cpuPercent} of={whole ? whole.cpuCount * 100 : 0} format={cores} />
      <Gauge title="Memory" used={usage?.memoryMb} of={whole?.memoryMb} format={mebibytes} />
      <Gauge title="Disk" used={whole?.diskUsedMb} of={whole?.diskMb} format={mebibytes} />
    </dl>
  );
}

interface GaugeProps {
  title: string;
  used?: number;
  of?: number; // an agent need not report it
  format: (amount: number) => string;
}

function Gauge({ title, used, of, format }: GaugeProps): ReactNode {
  return (
    <div className={used && of && used >= 0.9 * of ? 'tight' : undefined}>
      <dt>{title}</dt>
      <dd>
        {used === undefined ? '–' : <b>{of ? `${Math.min(100, Math.round((100 * used) / of))} %` : format(used)}</b>}
      </dd>
      <dd className="muted">
        <Bar used={of ? (used ?? 0) : 0} of={of ?? 0} />
        {of ? `of ${format(of)}` : '\u00a0'}
      </dd>
    </div>
  );
}
