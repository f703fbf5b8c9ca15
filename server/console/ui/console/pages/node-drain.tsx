import { type ReactNode, useState } from 'react';
import { useConsole } from '../context';
import * as api from '../operations';
import { Confirm } from '../parts/confirm';
import { Trouble } from '../parts/page';
import { Table } from '../parts/table';
import { useQuery } from '../query';

const steps: Record<api.MoveAction, string> = {
  MOVE: 'Moves without downtime',
  STOP_FIRST: 'Stops here, then starts there',
  STAY: 'Stays',
};

// nameOf returns the name of an instance with its project, because each project may have a db-1.
const nameOf = ({ instance, app, name }: { instance: string; app: string; name: string }): string =>
  instance ? app.slice(0, app.indexOf('/') + 1) + name : name;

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
    <Confirm
      title={`Drain ${id}?`}
      submit={plan.data && 'Drain'}
      mutation={api.DrainNode.text}
      input={{ id }}
      onSubmit={submit}
    >
      {dataMoves.length > 0 && (
        <label className="row">
          <input type="checkbox" checked={moveData} onChange={(e) => setMoveData(e.target.checked)} /> Move projects and
          persistent instances with their volumes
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
            { title: 'Instance', cell: (m) => <bdi className="name">{nameOf(m)}</bdi> },
            { title: 'What happens', cell: (m) => steps[m.action] },
            { title: 'To', cell: (m) => m.node },
            { title: 'Reason', long: true, cell: (m) => m.reason && <bdi>{m.reason}</bdi> },
          ]}
        />
      )}
    </Confirm>
  );
}
