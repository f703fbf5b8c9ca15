import { type ReactNode, useState } from 'react';
import { useConsole } from '../context';
import type { Node } from '../dialogs/node';
import * as api from '../operations';
import { Opens } from '../parts/action';
import { Card } from '../parts/card';
import { Confirm } from '../parts/confirm';
import { Trouble } from '../parts/page';
import { Table } from '../parts/table';
import { type Loaded, ofKinds, useQuery } from '../query';

const steps: Record<api.MoveAction, string> = {
  MOVE: 'Moves without downtime',
  STOP_FIRST: 'Stops here, then starts there',
  STAY: 'Stays',
};

// nameOf returns the name of an instance with its project, because each project may have a db-1.
const nameOf = ({ instance, app, name }: { instance: string; app: string; name: string }): string =>
  instance ? app.slice(0, app.indexOf('/') + 1) + name : name;

type Drain = NonNullable<Node['drain']>;

// Plan lists what a drain does with each instance. With moveData, it leaves out what moves with its volumes.
function Plan({ of, moveData }: { of: Loaded<api.PlanDrainQuery>; moveData: boolean }): ReactNode {
  return (
    <>
      <Trouble of={of} />
      <Table
        label="plan"
        rows={of.data && (of.data.planDrain ?? []).filter((m) => !moveData || m.reasonCode !== 'VOLUME_ON_NODE')}
        id={(m) => m.instance + m.name}
        empty={moveData ? 'Nothing else runs on it.' : 'Nothing runs on it.'}
        columns={[
          { title: 'Instance', cell: (m) => <bdi className="name">{nameOf(m)}</bdi> },
          { title: 'What happens', cell: (m) => steps[m.action] },
          { title: 'To', cell: (m) => m.node },
          { title: 'Reason', long: true, cell: (m) => m.reason && <bdi>{m.reason}</bdi> },
        ]}
      />
    </>
  );
}

const DataMoves = ({ of }: { of: NonNullable<api.PlanDataMovesQuery['planDataMoves']> }): ReactNode => (
  <ul>
    {of.map((m) => (
      <li key={m.project + m.instance}>
        <bdi className="name">{m.project || m.instance}</bdi>{' '}
        {m.status === 'FAILED'
          ? `cannot move now: ${m.statusReason}`
          : `moves to ${m.to}. It is down for a restart and the copy of its last changes.`}
      </li>
    ))}
  </ul>
);

// DrainDialog begins a drain, or adds the move of data to the drain that is in progress.
export function DrainDialog({ id, drain }: { id: string; drain?: Drain }): ReactNode {
  const { client, present, say } = useConsole();
  const plan = useQuery(api.PlanDrain, { id });
  const [moveData, setMoveData] = useState(Boolean(drain));
  const dataMoves = useQuery(api.PlanDataMoves, { id }).data?.planDataMoves ?? [];
  const submit = async (): Promise<undefined> => {
    // A request without a deadline would remove that of the present drain.
    const secondsLeft = Math.ceil((Date.parse(drain?.deadline ?? '') - present.now()) / 1000);
    await client.run(api.DrainNode, { id, moveData, deadline: secondsLeft > 0 ? `${secondsLeft}s` : undefined });
    say(`Drain ${id}: accepted.`);
  };
  return (
    <Confirm
      title={drain ? `Move the data of ${id}?` : `Drain ${id}?`}
      submit={plan.data && (drain ? 'Move data' : 'Drain')}
      mutation={api.DrainNode.text}
      input={{ id }}
      onSubmit={submit}
    >
      {dataMoves.length > 0 && !drain && (
        <label className="row">
          <input type="checkbox" checked={moveData} onChange={(e) => setMoveData(e.target.checked)} /> Move projects and
          persistent instances with their volumes
        </label>
      )}
      {moveData && <DataMoves of={dataMoves} />}
      <Plan of={plan} moveData={moveData} />
    </Confirm>
  );
}

// DrainProgress shows what is left to do on a node that is being drained.
export function DrainProgress({ id, drain }: { id: string; drain: Drain }): ReactNode {
  const concerns = ofKinds('NODE', 'INSTANCE', 'PROJECT_MOVE');
  const plan = useQuery(api.PlanDrain, { id }, concerns);
  const holdsData = plan.data?.planDrain?.some((m) => m.reasonCode === 'VOLUME_ON_NODE');
  const canAddData = holdsData && !drain.movesData && !drain.removes; // another drain would call off the removal
  const moveData = (
    <Opens label="Move data" whole sends={api.DrainNode.text} dialog={() => <DrainDialog id={id} drain={drain} />} />
  );
  return (
    <Card
      title="Plan of the drain"
      hint={drain.movesData && 'Projects and persistent instances move with their volumes.'}
      actions={canAddData && moveData}
    >
      <Plan of={plan} moveData={drain.movesData} />
    </Card>
  );
}
