import { type ReactNode, useState } from 'react';
import { useConsole } from '../context';
import * as api from '../operations';
import { Ask } from '../parts/dialog';
import { Trouble } from '../parts/page';
import { Table } from '../parts/table';
import { useQuery } from '../query';

const steps: Record<api.MoveAction, string> = {
  MOVE: 'Moves without downtime',
  STOP_FIRST: 'Stops here, then starts there',
  STAY: 'Stays',
};

export function DrainDialog({ id }: { id: string }): ReactNode {
  const { client, say } = useConsole();
  const plan = useQuery(api.PlanDrain, { id });
  const [moveData, setMoveData] = useState(false);
  const dataMoves = useQuery(api.PlanDataMoves, { id }).data?.planDataMoves ?? [];
  const submit = async (): Promise<undefined> => {
    await client.run(api.DrainNode, { id, moveData });
    say(`Drain ${id}: accepted.`);
  };
  return (
    <Ask title={`Drain ${id}?`} submit={plan.data && 'Drain'} danger onSubmit={submit}>
      <p>The node gets no new instances until you uncordon it.</p>
      {dataMoves.length > 0 && (
        <label className="row">
          <input
            type="checkbox"
            checked={moveData}
            onChange={(e) => {
              setMoveData(e.target.checked);
            }}
          />{' '}
          Move projects and persistent instances with their volumes
        </label>
      )}
      {moveData && (
        <ul>
          {dataMoves.map((m) => (
            <li key={m.project + m.instance}>
              <bdi className="name">{m.project || m.instance}</bdi>{' '}
              {m.status === 'FAILED'
                ? `cannot move now: ${m.statusReason}`
                : `moves to ${m.to}. It is down for a restart and the copy of its last changes.`}
            </li>
          ))}
        </ul>
      )}
      <Trouble of={plan} />
      {plan.data && (
        <Table
          label="plan"
          rows={(plan.data.planDrain ?? []).filter((m) => !moveData || m.reasonCode !== 'VOLUME_ON_NODE')}
          id={(m) => m.instance + m.name}
          empty={moveData ? 'Nothing else runs on it.' : 'Nothing runs on it.'}
          columns={[
            { title: 'Instance', cell: (m) => <bdi className="name">{m.name}</bdi> },
            { title: 'What happens', cell: (m) => steps[m.action] },
            { title: 'To', cell: (m) => m.node },
            { title: 'Reason', long: true, cell: (m) => m.reason && <bdi>{m.reason}</bdi> },
          ]}
        />
      )}
    </Ask>
  );
}
