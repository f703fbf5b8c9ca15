import { type ReactNode, useEffect, useRef, useState } from 'react';
import Plot from 'uplot';
import { messageOf } from '../../session';
import type { Cluster } from '../cluster';
import { useCluster, useConsole } from '../context';
import { cores, counted, mebibytes, millisecondsOf, moment, sentence } from '../format';
import { ChartReleases, LiveUsage, PastUsage, type UsageFragment } from '../operations';
import { ofKinds, useQuery } from '../query';

export const spans = { '10m': 600, '1h': 3600, '24h': 86400 };
export type Span = keyof typeof spans;

export const SpanChoice = ({ span, onChange }: { span: Span; onChange: (span: Span) => void }): ReactNode => (
  <select aria-label="Time span" value={span} onChange={(e) => onChange(e.target.value as Span)}>
    <option value="10m">10 minutes</option>
    <option value="1h">1 hour</option>
    <option value="24h">1 day</option>
  </select>
);

interface Mark {
  number: number;
  status: string;
  createdAt: string;
}

const grey = '#7b8494';
const red = '#e5484d';
const clock = new Intl.DateTimeFormat(undefined, { timeStyle: 'short' });
const exactClock = new Intl.DateTimeFormat(undefined, { timeStyle: 'medium' });

// drawGuides draws the limit across a plot, and a line with the number of each release, newest first.
function drawGuides(plot: Plot, limit: number, marks: Mark[] = []): void {
  const { ctx, bbox } = plot;
  const pixel = devicePixelRatio;
  ctx.save();
  ctx.textAlign = 'center';
  ctx.textBaseline = 'bottom';
  let labelled = Infinity;
  for (const mark of marks) {
    const x = Math.min(Math.round(plot.valToPos(Date.parse(mark.createdAt) / 1000, 'x', true)), bbox.left + bbox.width);
    if (x < bbox.left) continue;
    ctx.fillStyle = mark.status === 'FAILED' ? red : grey;
    ctx.fillRect(x, bbox.top, pixel, bbox.height);
    if (labelled - x < 26 * pixel) continue; // the labels would overlap
    ctx.fillText(`#${mark.number}`, x, bbox.top - 2 * pixel);
    labelled = x;
  }
  const y = Math.round(plot.valToPos(limit, 'y', true));
  ctx.fillStyle = red;
  for (let x = 0; limit > 0 && y >= bbox.top && x < bbox.width; x += 9 * pixel)
    ctx.fillRect(bbox.left + x, y, 5 * pixel, pixel);
  ctx.restore();
}

interface ChartProps<Point> {
  color: string;
  steps: number[]; // between the lines of the grid
  limit?: number; // 0: none
  limitName?: string;
  zoomed?: boolean; // the scale fits the usage, and need not reach the limit
  marks?: Mark[];
  title: string;
  series: { step: string; points: Point[] };
  measuredEvery?: number; // in seconds; it may be longer than the step
  until: number;
  seconds: number;
  value: (point: Point) => number;
  format: (value: number) => string;
}

type Range = [from: number, until: number];

// timeRange returns the part of a span that has points or releases, so that a short history fills the chart. If the
// points have ceased, the range includes the time since then. All times are in seconds.
function timeRange(times: number[], [from, until]: Range, longestGap: number): Range {
  const [first, last] = [Math.max(Math.min(...times), from), Math.max(...times)];
  const end = until - last > longestGap ? until : last;
  return first < end ? [first, end] : [end - longestGap / 2, end + longestGap / 2];
}

export function Chart<Point extends { at: string }>(props: ChartProps<Point>): ReactNode {
  const {
    title,
    color,
    steps,
    series,
    measuredEvery = 0,
    until,
    seconds,
    value,
    format,
    limit = 0,
    zoomed,
    marks,
  } = props;
  const box = useRef<HTMLDivElement>(null);
  useEffect(() => {
    const element = box.current!;
    const times: number[] = [];
    const values: (number | null)[] = [];
    const longestGap = 2 * Math.max(millisecondsOf(series.step) / 1000, measuredEvery);
    for (const point of series.points) {
      const at = Date.parse(point.at) / 1000;
      if (at - (times.at(-1) ?? at) > longestGap) {
        times.push(at - 1); // no line across a time without reports
        values.push(null);
      }
      times.push(at);
      values.push(value(point));
    }
    const from = until / 1000 - seconds;
    const releases = (marks ?? []).map((mark) => Date.parse(mark.createdAt) / 1000).filter((at) => at > from);
    const range = timeRange([...times, ...releases], [from, until / 1000], longestGap);
    const axis = {
      stroke: grey,
      font: `11px ${getComputedStyle(element).fontFamily}`,
      grid: { stroke: '#8883', width: 1 },
      ticks: { show: false },
    };
    const size = (): { width: number; height: number } => ({ width: element.clientWidth, height: 220 });
    const plot = new Plot(
      {
        ...size(),
        padding: [18, 34, 0, 0],
        hooks: { draw: [(drawn) => drawGuides(drawn, limit, marks)] },
        cursor: { drag: { x: false }, y: false },
        scales: {
          x: { range: () => range },
          y: { range: (_, __, most) => [0, Math.max(most * 1.15, zoomed ? 0 : limit * 1.08, 2)] },
        },
        axes: [
          {
            ...axis,
            size: 28,
            space: 90,
            incrs: [5, 10, 30, 60, 120, 300, 600, 1800, 7200, 14400, 43200],
            grid: { show: false },
            values: (_, ticks, __, ___, step) => ticks.map((at) => (step < 60 ? exactClock : clock).format(at * 1000)),
          },
          { ...axis, size: 76, incrs: steps, values: (_, ticks) => ticks.map(format) },
        ],
        series: [
          { value: (_, at) => (at ? moment(at * 1000) : '–') },
          {
            label: title,
            stroke: color,
            fill: `${color}26`,
            points: { show: times.length < 3 },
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
  }, [title, color, steps, series, measuredEvery, until, seconds, value, format, limit, zoomed, marks]);
  const values = series.points.map(value);
  return (
    <figure className="card usage">
      <figcaption>
        <span>{title}</span>
        <b>{format(values.at(-1) ?? 0)}</b>
        <span>Peak {format(Math.max(...values))}</span>
        {limit > 0 ? (
          <span className="usage-limit">
            {props.limitName} {format(limit)}
          </span>
        ) : (
          props.limitName && <span>No limit</span>
        )}
      </figcaption>
      <div ref={box} className="chart" aria-hidden />
    </figure>
  );
}

const powersOfTwo = Array.from({ length: 24 }, (_, k) => 2 ** k);

const cpu: Pick<ChartProps<UsageFragment['points'][number]>, 'title' | 'color' | 'steps' | 'value' | 'format'> = {
  title: 'CPU',
  color: '#6e79f5',
  steps: [0.5, 1, 2, 5, 10, 25, 50, ...powersOfTwo.map((n) => 100 * n)],
  value: (p) => p.cpuPercent,
  format: (percent) => (percent < 10 ? counted(percent / 100, 'core') : cores(percent)),
};
const memory: typeof cpu = {
  title: 'Memory',
  color: '#12a594',
  steps: powersOfTwo,
  value: (p) => p.memoryMb,
  format: mebibytes,
};

// limitsOf returns what a node offers, or the sum of the limits of the instances of an object; 0 for no limit.
function limitsOf({ lines }: Cluster, id: string): { name: string; cpu: number; memory: number } {
  const node = lines.NODE.get(id);
  if (node) return { name: 'Capacity', cpu: node.cpuCapacity, memory: node.memoryCapacityMb };
  const own = lines.SERVICE.get(id)?.instanceId ?? id;
  const instances = lines.INSTANCE.all().filter((i) => i.id === own || i.appId === id);
  // An instance without a limit reports the capacity of its node.
  const sum = (limit: 'cpuPercent' | 'memoryMb', capacity: 'cpuCapacity' | 'memoryCapacityMb'): number =>
    instances.every((i) => i[limit] > 0 && i[limit] < (lines.NODE.get(i.nodeId)?.[capacity] ?? Infinity))
      ? instances.reduce((total, i) => total + i[limit], 0)
      : 0;
  return {
    name: instances.length > 1 ? 'Sum of limits' : instances.length > 0 ? 'Limit' : '',
    cpu: sum('cpuPercent', 'cpuCapacity'),
    memory: sum('memoryMb', 'memoryCapacityMb'),
  };
}

interface Subject {
  id: string;
  noCPULimit?: boolean; // on an overcommitted node, the figures of the instances do not tell
}

// Charts shows what a node, an instance, a service or an app has used, with its limits and an app's deployments.
export function Charts(props: Subject): ReactNode {
  return useCluster().lines.APP.get(props.id) ? <AppCharts {...props} /> : <UsageCharts {...props} />;
}

function AppCharts(props: Subject): ReactNode {
  const marks = useQuery(ChartReleases, { id: props.id }, ofKinds('RELEASE')).data?.app?.releases;
  return <UsageCharts {...props} marks={marks} />;
}

function UsageCharts({ id, noCPULimit, marks }: Subject & { marks?: Mark[] }): ReactNode {
  const { client, cluster, at } = useConsole();
  const [zoomed, setZoomed] = useState(false);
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
  const limits = limitsOf(cluster, id);
  if (noCPULimit) limits.cpu = 0;
  const shared = { seconds: spans[span], limitName: limits.name, zoomed, marks };
  const deployed = marks?.filter((m) => until && Date.parse(m.createdAt) > until - spans[span] * 1000).reverse() ?? [];
  return (
    <>
      <div className="row tools">
        <SpanChoice span={span} onChange={setSpan} />
        {limits.cpu + limits.memory > 0 && (
          <select aria-label="Scale" value={String(zoomed)} onChange={(e) => setZoomed(e.target.value === 'true')}>
            <option value="false">Up to the {limits.name.toLowerCase()}</option>
            <option value="true">Fit to the usage</option>
          </select>
        )}
        {deployed.length > 0 && (
          <span className="muted usage-mark">
            Releases:{' '}
            {deployed
              .map(
                (m) =>
                  `#${m.number} ${clock.format(Date.parse(m.createdAt))}${m.status === 'FAILED' ? ' (failed)' : ''}`,
              )
              .join(', ')}
          </span>
        )}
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
          <Chart {...cpu} {...shared} series={usage} until={until} limit={limits.cpu} />
          <Chart {...memory} {...shared} series={usage} until={until} limit={limits.memory} />
        </div>
      )}
    </>
  );
}
