// The response times of the checks that the server runs.
import { Timer } from 'lucide-react';
import { type ReactNode, useState } from 'react';
import { useConsole } from '../context';
import { millisecondsOf, responseTime } from '../format';
import * as api from '../operations';
import { Card } from '../parts/card';
import { Chart, type Span, SpanChoice, spans } from '../parts/charts';
import { Trouble } from '../parts/page';
import { Note } from '../parts/resource';
import { useQuery } from '../query';
import type { Service } from './draft';

type Members = api.GroupResponseFragment['timed'];

// GroupResponseTime shows the slowest passing check of a group, if the query has all of its services.
export function GroupResponseTime({ of }: { of: Members }): ReactNode {
  const results = of.nodes.flatMap((service) => service.checkResults);
  const times = results.flatMap(({ status, duration }) =>
    status === 'OK' && duration ? millisecondsOf(duration) : [],
  );
  if (times.length === 0 || of.pageInfo.hasNextPage) return null;
  return (
    <>
      {responseTime(Math.max(...times))}
      <Note>{times.length > 1 && `Slowest of ${times.length}`}</Note>
    </>
  );
}

const look = {
  color: '#6e79f5',
  steps: [0.5, 1, 2, 5, 10, 20, 50, 100, 200, 500, 1000, 2000, 5000, 10_000, 30_000, 60_000, 600_000],
  value: (point: { milliseconds: number }) => point.milliseconds,
  format: responseTime,
};

const reloadEvery = 10_000;

// ResponseTimes draws a chart for each check that has had an answer.
export function ResponseTimes({ of }: { of: Service }): ReactNode {
  const { cluster } = useConsole();
  const [span, setSpan] = useState<Span>('24h');
  const loaded = useQuery(api.ResponseTimes, { id: of.id, span }, undefined, reloadEvery);
  const answered = loaded.data?.service?.responseTimes.filter(({ points }) => points.length > 0);
  const intervalOf = (name: string): number =>
    millisecondsOf(of.checks.find((check) => check.name === name)?.interval ?? '0s') / 1000;
  return (
    <Card icon={Timer} title="Response time" actions={<SpanChoice span={span} onChange={setSpan} />}>
      <Trouble of={loaded} />
      {answered?.length === 0 && (
        <p className="empty">No check has had an answer in this time. A restart of the server clears the chart.</p>
      )}
      <div className="response-times">
        {answered?.map((series) => (
          <Chart
            key={series.check}
            {...look}
            title={`Check ${series.check}`}
            series={series}
            measuredEvery={intervalOf(series.check)}
            seconds={spans[span]}
            until={loaded.at ?? cluster.now()}
          />
        ))}
      </div>
    </Card>
  );
}
