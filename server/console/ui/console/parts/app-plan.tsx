import type { ReactNode } from 'react';
import { counted, word } from '../format';
import type { AppPlanPartsFragment as Plan, PlacementAction } from '../operations';
import { FieldChanges } from './diff';
import { Table } from './table';
import { Warnings } from './warnings';

function PlannedVolumes({ volumes }: Pick<Plan, 'volumes'>): ReactNode {
  return (
    <Table
      label="volumes"
      rows={volumes}
      id={(v) => `${v.volume}:${v.path}`}
      columns={[
        { title: 'Path', cell: (v) => <bdi>{v.path}</bdi> },
        { title: 'Volume', cell: (v) => <bdi>{v.volume}</bdi> },
        { title: 'Data', cell: (v) => (v.use === 'NEW' ? 'New and empty' : word(v.use)) },
        {
          title: 'Also used by',
          long: true,
          cell: (v) => v.sharedWith.join(', ') || (v.use === 'SHARED' && 'all replicas'),
        },
      ]}
    />
  );
}

const steps: Record<PlacementAction, string> = {
  KEEP: 'Keeps running',
  START: 'Starts',
  REPLACE: 'Replaced without a pause',
  STOP_FIRST: 'Stops, then starts again',
  REMOVE: 'Ends',
  WAIT: 'Waits for capacity',
};

const listed = 20; // replicas

interface Props {
  plan: Plan;
  given?: string[];
  rollback?: boolean;
}

// AppPlan shows what a deployment or a rollback would do. Of a new app, it folds the settings that are not in `given`.
export function AppPlan({ plan, given = [], rollback }: Props): ReactNode {
  const isGiven = (field: string): boolean =>
    given.includes(field) || /^(env\.|secret\.|(host|publish|port|image)$)/.test(field);
  const defaults = plan.changes.filter((c) => plan.creates && !isGiven(c.field));
  const unchanged = plan.release > 0 ? 'The same settings are rolled out again' : 'Nothing changes';
  return (
    <div className="app-plan">
      {plan.warnings.length > 0 && (
        <div className="app-warnings">
          <Warnings warnings={plan.warnings} brief={rollback} />
        </div>
      )}
      <h3>{plan.creates ? 'The app is created' : plan.changes.length > 0 ? 'What changes' : unchanged}</h3>
      <FieldChanges changes={plan.changes.filter((c) => !defaults.includes(c))} />
      {defaults.length > 0 && (
        <details>
          <summary>{counted(defaults.length, 'default')}</summary>
          <FieldChanges changes={defaults} />
        </details>
      )}
      {plan.volumes.length > 0 && (
        <>
          <h3>Volumes</h3>
          <PlannedVolumes volumes={plan.volumes} />
        </>
      )}
      <h3>Replicas{plan.release > 0 && ` of release ${plan.release}`}</h3>
      <Table
        label="placements"
        rows={plan.placements.slice(0, listed)}
        id={(p) => p.replica + p.action}
        empty="It has no replicas."
        columns={[
          { title: 'Replica', cell: (p) => p.replica },
          { title: 'Step', cell: (p) => <bdi>{[steps[p.action], p.reason].filter(Boolean).join(': ')}</bdi> },
          { title: 'Node', cell: (p) => p.node },
        ]}
      />
      {plan.placements.length > listed && <p className="muted">And {plan.placements.length - listed} more.</p>}
    </div>
  );
}
