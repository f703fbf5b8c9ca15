import { Activity, Box, type LucideIcon, TriangleAlert } from 'lucide-react';
import type { ReactNode } from 'react';
import { useCluster } from '../context';
import { compact, counted } from '../format';
import { Bars, type Period, sum, type Traffic } from './traffic';

function Figure(props: {
  icon: LucideIcon;
  title: string;
  value: string;
  note: string;
  children: ReactNode;
}): ReactNode {
  return (
    <div className="card">
      <span className="muted">
        <props.icon /> {props.title}
      </span>
      <p>
        <b>{props.value}</b> <span className="muted">{props.note}</span>
      </p>
      {props.children}
    </div>
  );
}

// Figures sums up the requests and the replicas of all apps.
export function Figures({ traffic, period }: { traffic?: Traffic; period: Period }): ReactNode {
  const apps = useCluster()
    .all('APP')
    .filter((app) => app.severity !== 'IDLE' && app.state !== 'COMPLETED');
  const { requests = [], errors = [] } = traffic ?? {};
  const share = Number(((100 * sum(errors)) / Math.max(sum(requests), 1)).toPrecision(2));
  return (
    <div className="home-figures">
      <Figure
        icon={Activity}
        title="Requests"
        value={traffic ? compact(sum(requests)) : '–'}
        note={period.title.toLowerCase()}
      >
        <Bars requests={requests} errors={errors} />
      </Figure>
      <Figure
        icon={TriangleAlert}
        title="Server errors"
        value={traffic ? `${share} %` : '–'}
        note={traffic ? counted(sum(errors), 'response') : ''}
      >
        <Bars requests={errors} errors={errors} />
      </Figure>
      <Figure
        icon={Box}
        title="Replicas ready"
        value={String(sum(apps.map((app) => app.ready)))}
        note={`of ${sum(apps.map((app) => app.count))}`}
      >
        <div className="home-health" aria-hidden>
          {apps.slice(0, 40).map((app) => (
            <span
              key={app.id}
              className={app.severity.toLowerCase()}
              title={app.name}
              style={{ flexGrow: app.count }}
            />
          ))}
        </div>
      </Figure>
    </div>
  );
}
