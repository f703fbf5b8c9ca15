import { type ReactNode, useState } from 'react';
import { useCluster, useConsole } from '../context';
import { counted, some } from '../format';
import * as api from '../operations';
import { Ask } from '../parts/dialog';
import { Trouble } from '../parts/page';
import { useQuery } from '../query';
import type { Service } from '../service/draft';
import type { Values } from '../settings/draft';
import { Controls, useEdit } from '../settings/edit';
import { text } from '../settings/setting';

const fields = {
  reason: text('Reason'),
  duration: text('Ends after', 'Never', { hint: 'Such as 30m. Empty: when you end it.' }),
};

const newTerms = { reason: '', duration: '1h' };

// Own is the maintenance that an operator has set for a service itself, if any. Others may cover that service too.
interface Own {
  maintenance?: api.MaintenanceTermsFragment;
  version: string; // of the service
}

function ownOf({ service, maintenances }: api.MaintenancesOfServiceQuery): Own | undefined {
  const maintenance = maintenances?.nodes.find((m) => m.target.serviceId && !m.byRegistrar);
  return service ? { maintenance, version: service.settingsVersion } : undefined;
}

// termsOf returns the reason of a maintenance, and the time from `now` to its end.
function termsOf({ maintenance }: Own, now: number): typeof newTerms {
  if (!maintenance) return newTerms;
  if (!maintenance.until) return { reason: maintenance.reason, duration: '' };
  const minutes = Math.ceil((Date.parse(maintenance.until) - now) / 60_000);
  return {
    reason: maintenance.reason,
    duration: `${Math.floor(minutes / 60)}h${minutes % 60}m`.replace(/^0h|(?<=h)0m$/, ''),
  };
}

function inputOf(terms: typeof newTerms, changes: Values): api.SetMaintenanceInput {
  const { reason, duration } = { ...terms, ...changes };
  return { reason, duration: duration || undefined };
}

export function MaintenanceDialog({ of }: { of: Service }): ReactNode {
  const loaded = useQuery(api.MaintenancesOfService, { id: of.id });
  const own = loaded.data && ownOf(loaded.data);
  if (own) return <MaintenanceForm of={of} own={own} />;
  if (!loaded.error) return null;
  return (
    <Ask title={`Maintenance of ${of.name}`}>
      <Trouble of={loaded} />
    </Ask>
  );
}

function MaintenanceForm({ of, own }: { of: Service; own: Own }): ReactNode {
  const { client, say, present: cluster } = useConsole();
  const [openedAt] = useState(() => cluster.now());
  const read = async (): Promise<Own | undefined> => {
    const present = ownOf(await client.run(api.MaintenancesOfService, { id: of.id }));
    if (!own.maintenance && present?.maintenance) {
      throw new Error('somebody else has started a maintenance meanwhile. To change it, open this dialog again');
    }
    const hasEnded = own.maintenance && !present?.maintenance;
    return hasEnded ? undefined : present;
  };
  const valuesOf = (stored: Own): typeof newTerms => termsOf(stored, openedAt);
  const form = useEdit({ of: own, read, fields, valuesOf }, async (changes, present): Promise<undefined> => {
    const terms = inputOf(valuesOf(present), changes);
    const keepsEnd = present.maintenance && !('duration' in changes);
    const input = keepsEnd ? { reason: terms.reason, keepEnd: true } : terms;
    await client.run(api.SetMaintenance, { input: { ...input, serviceId: of.id, ifVersion: present.version } });
    say(`Service ${of.name} is in maintenance.`);
  });
  const submit = own.maintenance ? 'Save' : 'Start maintenance';
  return (
    <Ask title={`Maintenance of ${of.name}`} submit={submit} onSubmit={form.submit}>
      <p>
        It leaves the discovery feed and raises no alert. Its checks continue, and the time does not count as downtime.
        {!of.address && ' Its domains and forwarded ports keep serving.'}
      </p>
      <Controls form={form} names={Object.keys(fields)} autoFocus />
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
  const form = useEdit({ of: newTerms, fields }, async (changes): Promise<undefined> => {
    const input = { ...inputOf(newTerms, changes), nodeId: id };
    const { setMaintenance } = await client.run(api.SetMaintenance, { input });
    say(`The maintenance of ${id} applies to ${counted(setMaintenance?.services?.length ?? 0, 'service')}.`);
  });
  if (names.length === 0) {
    return (
      <Ask title={title}>
        <p>This node has no service that can be in maintenance.</p>
        {replicas}
      </Ask>
    );
  }
  return (
    <Ask title={title} submit="Start maintenance" onSubmit={form.submit}>
      <p>
        Its services leave the discovery feed and raise no alerts: <bdi>{some(names)}</bdi>. They keep running, and so
        do their domains and forwarded ports.
      </p>
      {replicas}
      <Controls form={form} names={Object.keys(fields)} autoFocus />
    </Ask>
  );
}

// describeEnd says that a maintenance has ended, and which others keep its services out.
function describeEnd(name: string, remaining?: { id: string }[] | null): string {
  if (!remaining?.length) return `${name} has ended.`;
  return `${name} has ended. Services stay out because of ${some(remaining.map(({ id }) => id))}.`;
}

const afterTheEnd = 'A healthy service returns to the discovery feed, unless another maintenance covers it.';

export function EndNodeMaintenanceDialog({ id }: { id: string }): ReactNode {
  const { client, say } = useConsole();
  const submit = async (): Promise<undefined> => {
    const { setMaintenance } = await client.run(api.EndNodeMaintenance, { id });
    say(describeEnd(`The maintenance of ${id}`, setMaintenance?.remaining));
  };
  return (
    <Ask title={`End the maintenance of ${id}?`} submit="End maintenance" onSubmit={submit}>
      <p>{afterTheEnd}</p>
    </Ask>
  );
}

export function EndMaintenanceDialog({ id, services }: { id: string; services: number }): ReactNode {
  const { client, say } = useConsole();
  const submit = async (): Promise<undefined> => {
    const { endMaintenance } = await client.run(api.EndMaintenance, { id });
    say(describeEnd(`The maintenance ${id}`, endMaintenance?.remaining));
  };
  return (
    <Ask title={`End the maintenance ${id}?`} submit="End maintenance" onSubmit={submit}>
      <p>
        It covers {counted(services, 'service')}. {afterTheEnd}
      </p>
    </Ask>
  );
}
