import type { ReactNode } from 'react';
import { compact } from '../format';
import { Bars, sum, type Traffic } from '../overview/traffic';

// Requests shows the traffic of the shortest period.
export function Requests({ requests, errors }: Traffic): ReactNode {
  return (
    <div className="picture-traffic">
      <Bars requests={requests} errors={errors} />
      <small>
        {compact(sum(requests), 'request')}
        <br />
        <span className="muted">{compact(sum(errors), 'error')} in 10 min</span>
      </small>
    </div>
  );
}
