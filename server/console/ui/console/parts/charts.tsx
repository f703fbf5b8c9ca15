import { type ReactNode, useEffect, useRef, useState } from 'react';
import Plot from 'uplot';
import 'uplot/dist/uPlot.min.css';
import { messageOf } from '../../session';
import { useConsole } from '../context';
import { cores, mebibytes, moment, sentence } from '../format';
import { LiveUsage, PastUsage, type UsageFragment } from '../operations';

const spans = { '10m': 600, '1h': 3600, '24h': 86400 };
type Span = keyof typeof spans;

const secondsOf = (step: string): number => parseInt(step) * (step.includes('m') ? 60 : 1);

interface ChartProps {
  title: string;
  usage: UsageFragment;
  until: number;
  seconds: number;
  value: (point: UsageFragment['points'][number]) => number;
  format: (value: number) => string;
}

function Chart({ title, usage, until, seconds, value, format }: ChartProps): ReactNode {
  const box = useRef<HTMLDivElement>(null);
  useEffect(() => {
    const element = box.current!;
    const times: number[] = [];
    const values: (number | null)[] = [];
    for (const point of usage.points) {
      const at = Date.parse(point.at) / 1000;
      if (at - (times.at(-1) ?? at) > 2 * secondsOf(usage.step)) {
        times.push(at - 1); // no line across a time without reports
        values.push(null);
      }
      times.push(at);
      values.push(value(point));
    }
    const axis = { stroke: '#7b8494', grid: { stroke: '#8883' }, ticks: { stroke: '#8883' } };
    const size = (): { width: number; height: number } => ({ width: element.clientWidth, height: 200 });
    const plot = new Plot(
      {
        ...size(),
        cursor: { drag: { x: false }, y: false },
        scales: {
          x: { range: [until / 1000 - seconds, until / 1000] },
          y: { range: (_, __, most) => [0, Math.max(most * 1.15, 4)] },
        },
        axes: [axis, { ...axis, size: 90, values: (_, ticks) => ticks.map(format) }],
        series: [
          { value: (_, at) => (at ? moment(at * 1000) : '–') },
          {
            label: title,
            stroke: '#3b82f6',
            fill: '#3b82f622',
            width: 2,
            value: (_, v) => (v === null ? '–' : format(v)),
          },
        ],
      },
      [times, values],
      element,
    );
    const observer = new ResizeObserver(() => element.clientWidth !== plot.width && plot.setSize(size()));
    observer.observe(element);
    return () => {
      observer.disconnect();
      plot.destroy();
    };
  }, [title, usage, until, seconds, value, format]);
  const values = usage.points.map(value);
  return (
    <figure className="card">
      <figcaption>
        <b>{title}</b>: {format(values.at(-1) ?? 0)}{' '}
        <span className="muted">· at most {format(Math.max(...values))}</span>
      </figcaption>
      <div ref={box} className="chart" aria-hidden />
    </figure>
  );
}

const cpu: Pick<ChartProps, 'title' | 'value' | 'format'> = {
  title: 'CPU',
  value: (p) => p.cpuPercent,
  format: cores,
};
const memory: typeof cpu = { title: 'Memory', value: (p) => p.memoryMb, format: mebibytes };

// Charts shows what a node, an instance, a service or an app has used.
export function Charts({ id }: { id: string }): ReactNode {
  const { client, cluster, at } = useConsole();
  const [span, setSpan] = useState<Span>('10m');
  const [{ usage, until, error }, setState] = useState<{
    usage?: UsageFragment | null;
    until?: number;
    error?: string;
  }>({});
  useEffect(() => {
    const next = ({ usageHistory }: { usageHistory?: UsageFragment | null }): void =>
      setState({ usage: usageHistory, until: cluster.now() });
    if (!at)
      return client.follow(LiveUsage, { variables: () => ({ id, span }), next, end: (error) => setState({ error }) });
    let wanted = true;
    client.run(PastUsage, { id, span }, at).then(
      (result) => wanted && next(result),
      (cause: unknown) => wanted && setState({ error: messageOf(cause) }),
    );
    return () => void (wanted = false);
  }, [client, cluster, at, id, span]);
  return (
    <>
      <div className="row tools">
        <select aria-label="Time span" value={span} onChange={(e) => setSpan(e.target.value as Span)}>
          <option value="10m">10 minutes</option>
          <option value="1h">1 hour</option>
          <option value="24h">1 day</option>
        </select>
      </div>
      {error && <p className="error">{sentence(error)}</p>}
      {usage?.points.length === 0 && (
        <p className="empty">
          No usage is known for this time. The server samples it every 10 s, and keeps a day of it until it restarts or
          the object is removed.
        </p>
      )}
      {usage && until && usage.points.length > 0 && (
        <div className="charts">
          <Chart {...cpu} usage={usage} until={until} seconds={spans[span]} />
          <Chart {...memory} usage={usage} until={until} seconds={spans[span]} />
        </div>
      )}
    </>
  );
}
