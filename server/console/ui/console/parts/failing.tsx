import { TriangleAlert } from 'lucide-react';
import type { ReactNode } from 'react';
import { useConsole } from '../context';
import { counted } from '../format';
import { hrefOf } from '../route';

// RecentRequests counts the requests to an app in the last five minutes.
export interface RecentRequests {
  count: number;
  serverErrors: number;
}

const fewestErrors = 5;

export const mostlyFail = ({ count, serverErrors }: RecentRequests): boolean =>
  serverErrors >= fewestErrors && serverErrors * 2 > count;

// FailingRequests warns of an app that answers with errors although its checks pass.
export function FailingRequests({ id, requests }: { id: string; requests: RecentRequests }): ReactNode {
  const { cluster } = useConsole();
  return (
    <article className="card problem warning">
      <span className="emblem warning" role="img" aria-label="warning">
        <TriangleAlert />
      </span>
      <div className="row heading">
        <b>
          Most requests to <bdi>{cluster.lines.APP.get(id)?.name}</bdi> have failed
        </b>
      </div>
      <ul className="bare-list reasons">
        <li>
          {requests.serverErrors.toLocaleString()} of {counted(requests.count, 'request')} in the last 5 minutes got a
          server error
        </li>
      </ul>
      <div className="row remedies">
        <a className="button" href={hrefOf('APP', id, { tab: 'logs', stream: 'requests' })}>
          See the requests
        </a>
        <a className="button" href={hrefOf('APP', id, { tab: 'releases' })}>
          See what changed
        </a>
      </div>
    </article>
  );
}
