import { Hourglass, X } from 'lucide-react';
import type { ReactNode } from 'react';
import { useConsole } from '../context';
import { bytes, counted, sentence, word } from '../format';
import * as api from '../operations';
import { prose } from '../prose';
import { useQuery } from '../query';
import { Action } from './action';
import { Card } from './card';
import { Ago } from './time';

type Operation = api.OperationsUnderWayQuery['operations'][number];

const shown = 5;

function progressOf({ progress }: Operation): string {
  if (!progress) return '';
  if (progress.unit === 'REPLICAS') return `${progress.done} of ${counted(progress.total, 'replica')}`;
  return progress.total > 0 ? `${bytes(progress.done)} of ${bytes(progress.total)}` : bytes(progress.done);
}

function stepOf(operation: Operation): string {
  const { step, waitsFor } = operation;
  const waits = step.includes(waitsFor) ? '' : waitsFor;
  return [prose(step), prose(waits), progressOf(operation)].filter(Boolean).join(' · ');
}

// Operations lists the work that is under way in a project, or in the cluster. It is missing while there is none.
export function Operations({ project }: { project?: string }): ReactNode {
  const { at } = useConsole();
  const all = useQuery(api.OperationsUnderWay, { project }, () => true).data?.operations ?? [];
  if (at || all.length === 0) return null;
  return (
    <Card title="In progress" icon={Hourglass}>
      <ul className="bare-list operations">
        {all.slice(0, shown).map((operation) => (
          <Row key={operation.id} operation={operation} />
        ))}
      </ul>
      {all.length > shown && <p className="muted">And {all.length - shown} more: muster operations lists them all.</p>}
    </Card>
  );
}

function Row({ operation }: { operation: Operation }): ReactNode {
  const noun = word(operation.kind).toLowerCase();
  return (
    <li>
      <div>
        <bdi>{operation.summary}</bdi>
        <p className="muted">
          <bdi className="clamp">{sentence(stepOf(operation))}</bdi>
          Began <Ago at={operation.startedAt} />
          {operation.actor && (
            <>
              {' '}
              by <bdi>{operation.actor}</bdi>
            </>
          )}
        </p>
      </div>
      {operation.cancelCommand && (
        <Action
          label="Cancel"
          about={`the ${noun}`}
          icon={X}
          whole
          look="small"
          op={api.CancelOperation}
          variables={{ id: operation.id }}
          command={operation.cancelCommand}
          asks
        />
      )}
    </li>
  );
}
