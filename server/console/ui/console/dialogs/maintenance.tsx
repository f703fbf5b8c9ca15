import type { ReactNode } from 'react';
import { useCluster, useConsole } from '../context';
import { counted, some } from '../format';
import * as api from '../operations';
import { Ask, textOf } from '../parts/dialog';
import { Input } from '../parts/resource';
import { Time } from '../parts/time';
import type { Service } from '../service/draft';

const termsOf = (form: FormData): api.SetMaintenanceInput => ({
  reason: textOf(form, 'reason'),
  duration: textOf(form, 'duration') || undefined,
});

function Terms({ reason, isOpenEnded }: { reason?: string; isOpenEnded?: boolean }): ReactNode {
  return (
    <div className="fields">
      <Input label="Reason" name="reason" autoFocus defaultValue={reason} />
      <Input
        label="Ends after"
        name="duration"
        defaultValue={isOpenEnded ? '' : '1h'}
        placeholder="Never"
        hint="Such as 30m. Empty: when you end it."
      />
    </div>
  );
}

export function MaintenanceDialog({ of }: { of: Service }): ReactNode {
  const { client, say } = useConsole();
  const { maintenance } = of;
  const submit = async (form: FormData): Promise<undefined> => {
    await client.run(api.SetMaintenance, { input: { serviceId: of.id, ...termsOf(form) } });
    say(`Service ${of.name} is in maintenance.`);
  };
  return (
    <Ask title={`Maintenance of ${of.name}`} submit={maintenance ? 'Save' : 'Start maintenance'} onSubmit={submit}>
      <p>
        It leaves the discovery feed and raises no alert. Its checks continue, and the time does not count as downtime.
        {!of.address && ' Its domains and forwarded ports keep serving.'}
      </p>
      {maintenance?.until && (
        <p>
          This replaces the maintenance that ends at <Time at={maintenance.until} />.
        </p>
      )}
      <Terms reason={maintenance?.reason} isOpenEnded={Boolean(maintenance && !maintenance.until)} />
    </Ask>
  );
}

export function NodeMaintenanceDialog({ id }: { id: string }): ReactNode {
  const { client, say } = useConsole();
  const here = useCluster()
    .all('SERVICE')
    .filter((line) => line.nodeId === id);
  const names = here.filter((line) => !line.appId).map((line) => line.name);
  const title = `Maintenance of ${id}`;
  const replicas = names.length < here.length && (
    <p>Replicas of apps stay in service. To move them to other nodes, drain this one.</p>
  );
  const submit = async (form: FormData): Promise<undefined> => {
    const { setMaintenance } = await client.run(api.SetMaintenance, { input: { nodeId: id, ...termsOf(form) } });
    say(`The maintenance of ${id} applies to ${counted(setMaintenance?.services?.length ?? 0, 'service')}.`);
  };
  if (names.length === 0) {
    return (
      <Ask title={title}>
        <p>This node has no service that can be in maintenance.</p>
        {replicas}
      </Ask>
    );
  }
  return (
    <Ask title={title} submit="Start maintenance" onSubmit={submit}>
      <p>
        Its services leave the discovery feed and raise no alerts: <bdi>{some(names)}</bdi>. They keep running, and so
        do their domains and forwarded ports.
      </p>
      {replicas}
      <Terms />
    </Ask>
  );
}

export function EndNodeMaintenanceDialog({ id }: { id: string }): ReactNode {
  const { client, say } = useConsole();
  const submit = async (): Promise<undefined> => {
    const { setMaintenance } = await client.run(api.SetMaintenance, { input: { nodeId: id, end: true } });
    const ended = setMaintenance?.services?.length ?? 0;
    if (ended === 0) throw new Error('each of these services has its own maintenance; end that on its page');
    say(`The maintenance of ${counted(ended, 'service')} has ended.`);
  };
  return (
    <Ask title={`End the maintenance of ${id}?`} submit="End maintenance" onSubmit={submit}>
      <p>Its healthy services return to the discovery feed. A service that has its own maintenance keeps that.</p>
    </Ask>
  );
}
