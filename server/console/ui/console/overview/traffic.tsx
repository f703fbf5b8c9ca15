import { memo, type ReactNode, useMemo } from 'react';
import { useConsole } from '../context';
import { HomeApps, type HomeAppsQuery } from '../operations';
import type { RecentRequests } from '../parts/failing';
import { type NodeOf, type Loaded, ofKinds, useList } from '../query';

// A period is drawn in steps, whose length in milliseconds is a multiple of the server's.
export const periods = [
  { span: '10m', title: 'Last 10 minutes', step: 20_000, steps: 30 },
  { span: '1h', title: 'Last hour', step: 120_000, steps: 30 },
  { span: '24h', title: 'Last 24 hours', step: 3_600_000, steps: 24 },
] as const;

export type Period = (typeof periods)[number];

// Traffic has a number for each step, oldest first.
export interface Traffic {
  requests: number[];
  errors: number[];
}

export interface Reach extends Traffic {
  urls: string[];
  domainName: string;
  recent: RecentRequests;
}

type App = NodeOf<HomeAppsQuery>;

function countRequests(apps: App[], { step, steps }: Period, now: number): Traffic {
  const traffic = { requests: Array<number>(steps).fill(0), errors: Array<number>(steps).fill(0) };
  for (const point of apps.flatMap((app) => app.requestHistory.points)) {
    const k = steps - 1 - Math.max(0, Math.floor(now / step) - Math.floor(Date.parse(point.at) / step));
    if (k < 0) continue;
    traffic.requests[k]! += point.count;
    traffic.errors[k]! += point.serverErrors;
  }
  return traffic;
}

// useTraffic returns the addresses and requests of each app of a project or of the cluster, and the sum of the requests.
export function useTraffic(period: Period, project?: string): Loaded<{ apps: Map<string, Reach>; total: Traffic }> {
  const { present } = useConsole();
  const { data, error } = useList(
    HomeApps,
    { span: period.span, project },
    { concerns: ofKinds('HOST', 'RELEASE'), pages: Infinity, every: 10_000 },
  );
  return useMemo(() => {
    if (!data) return { error };
    const reachOf = (app: App): Reach => ({
      ...countRequests([app], period, present.now()),
      urls: app.hosts.filter((host) => !host.redirectTo).map((host) => host.url),
      domainName: app.domainName,
      recent: app.requests,
    });
    const apps = new Map(data.map((app) => [app.id, reachOf(app)]));
    return { error, data: { apps, total: countRequests(data, period, present.now()) } };
  }, [data, error, period, present]);
}

export const sum = (numbers: number[]): number => numbers.reduce((a, b) => a + b, 0);

// Bars draws requests, with their errors at the bottom. The text beside it has the numbers.
export const Bars = memo(function Bars({ requests, errors }: Traffic): ReactNode {
  const highest = Math.max(1, ...requests);
  const outline = (values: number[]): string =>
    values.map((n, k) => (n > 0 ? `M${k} 100v-${Math.max(7, (100 * n) / highest).toFixed(1)}h.68V100z` : '')).join('');
  return (
    <svg className="home-bars" viewBox={`0 0 ${requests.length} 100`} preserveAspectRatio="none" aria-hidden>
      <path className="floor" d={requests.map((_, k) => `M${k} 100v-5h.68v5z`).join('')} />
      <path className="requests" d={outline(requests)} />
      <path className="errors" d={outline(errors)} />
    </svg>
  );
});
