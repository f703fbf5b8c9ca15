import { type ReactNode, useState } from 'react';
import { useCluster, useConsole } from '../context';
import { counted, some } from '../format';
import * as api from '../operations';
import { Ask } from '../parts/dialog';
import type { Service } from '../service/draft';
import type { Values } from '../settings/draft';
import { Controls, useEdit } from '../settings/edit';
import { text } from '../settings/setting';

const fields = {
  reason: text('Reason'),
  duration: text('Ends after', 'Never', { hint: 'Such as 30m. Empty: when you end it.' }),
};

const newTerms = { reason: '', duration: '1h' };

// termsOf returns the reason of a service's maintenance, and the time from `now` to its end.
function termsOf({ maintenance }: Service, now: number): typeof newTerms {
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
  const { client, say, present: cluster } = useConsole();
  const [openedAt] = useState(() => cluster.now());
  const read = async (): Promise<Service | null | undefined> => {
    const { service } = await client.run(api.ServicePage, { id: of.id });
    const hasEnded = of.maintenance && !service?.maintenance;
    return hasEnded ? null : service;
  };
  const valuesOf = (service: Service): typeof newTerms => termsOf(service, openedAt);
  const form = useEdit({ of, read, fields, valuesOf }, async (changes, present): Promise<undefined> => {
    const terms = inputOf(valuesOf(present), changes);
    const keepsEnd = present.maintenance && !('duration' in changes);
    const input = keepsEnd ? { reason: terms.reason, keepEnd: true } : terms;
    await client.run(api.SetMaintenance, { input: { ...input, serviceId: of.id, ifVersion: present.settingsVersion } });
    say(`Service ${of.name} is in maintenance.`);
  });
  const submit = of.maintenance ? 'Save' : 'Start maintenance';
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
