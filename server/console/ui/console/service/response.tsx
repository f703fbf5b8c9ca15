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
import { Ago } from '../parts/time';
import { useQuery } from '../query';
import { lastReport, passingTimes } from './checks';
import type { Service } from './draft';

// GroupResponse shows the slowest passing check of some services, and their last report.
export function GroupResponse({ of }: { of: api.ProbedFragment[] }): ReactNode {
  const times = passingTimes(of);
  const reportedAt = lastReport(of);
  return (
    <>
      {times.length > 0 && responseTime(Math.max(...times))}
      <Note>{times.length > 1 && `Slowest of ${times.length}`}</Note>
      {reportedAt && (
        <div>
          <Ago at={reportedAt} />
          <Note>Last report</Note>
        </div>
      )}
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

// spanFor returns the shortest span that covers an age in milliseconds, because a shorter span has finer points.
const spanFor = (age: number): Span => (['10m', '1h'] as const).find((span) => age < spans[span] * 1000) ?? '24h';

// ResponseTimes draws a chart for each check that has had an answer.
export function ResponseTimes({ of }: { of: Service }): ReactNode {
  const { cluster } = useConsole();
  const [chosen, setSpan] = useState<Span>();
  const span = chosen ?? spanFor(cluster.now() - Date.parse(of.createdAt));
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
