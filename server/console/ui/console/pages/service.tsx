import type { ReactNode } from 'react';
import { useCluster } from '../context';
import { MaintenanceDialog } from '../dialogs/maintenance';
import { EditServiceDialog } from '../dialogs/service';
import { audience, portRange, sentence, shownCommand } from '../format';
import * as api from '../operations';
import { Action, Opens, WhoCan } from '../parts/action';
import { Charts } from '../parts/charts';
import { Missing } from '../parts/gone';
import { AppName } from '../parts/lines';
import { Logs } from '../parts/logs';
import { Facts, Labels, Page } from '../parts/page';
import { Sections } from '../parts/sections';
import { Name, State } from '../parts/state';
import { Terminal } from '../parts/terminal';
import { Ago } from '../parts/time';
import { Timeline } from '../parts/timeline';
import { Warnings } from '../parts/warnings';
import { Remarks, Why } from '../parts/why';
import { prose } from '../prose';
import { about, useQuery } from '../query';
import { href } from '../route';
import { urlOf } from '../service/checks';
import type { Service } from '../service/draft';
import { Figures } from '../service/figures';
import { Health } from '../service/health';
import { factsOf } from '../service/settings';

// The output of checks is not in the change log, so it is read at this interval, in milliseconds.
const outputEvery = 3000;

export function ServicePage({ id }: { id: string }): ReactNode {
  const { at, lines } = useCluster();
  const line = lines.SERVICE.get(id);
  const loaded = useQuery(api.ServicePage, { id }, about(id), at ? undefined : outputEvery);
  const s = loaded.data?.service;
  const above = <a href={href('services')}>Services</a>;
  if (!s) return <Missing id={id} above={above} of={loaded} />;
  const url = urlOf(s);
  const isOK = s.why.severity === 'OK';
  return (
    <Page
      title={s.name}
      above={above}
      beside={<State of={{ ...s.why, unchecked: isOK && line?.unchecked }} />}
      below={
        url && (
          <a href={url} target="_blank" rel="noreferrer">
            <bdi>{url}</bdi>
          </a>
        )
      }
      actions={s.desired !== 'TERMINATED' && s.status !== 'REMOVED' && <Actions of={s} replica={Boolean(s.replica)} />}
      source={{ op: api.ServicePage, variables: { id }, command: `muster service show ${s.id}` }}
    >
      <Figures of={s} />
      {isOK ? <Remarks of={s.why} /> : <Why of={s.why} />}
      <Warnings warnings={s.warnings} />
      <Facts
        of={{
          Id: s.id,
          Instance: !s.address && <Name kind="INSTANCE" id={s.instanceId} />,
          Node: line?.nodeId && <Name kind="NODE" id={line.nodeId} />,
          App: line?.appId && <AppName id={line.appId} />,
          Command: shownCommand(s.command),
          Address: line?.address ?? s.address,
          Runs: s.address && 'Outside muster',
          'Forwarded ports': s.ports.map((mapping) => describePort(mapping, s.node?.publishAddress)).join('; '),
          'Not published':
            s.hasDefaultEntries && s.registerWhenStable.length === 0 && sentence(prose(s.noEntryBecause)),
          Restarts: !s.announced && String(s.restarts),
          Variables: s.envNames.join(', '),
          ...factsOf(s),
          Labels: Object.keys(s.labels).length > 0 && <Labels of={s.labels} />,
          Created: <Ago at={s.createdAt} />,
        }}
      />
      <Sections
        label="Parts of the service"
        parts={{
          Health: <Health of={s} />,
          Logs: !s.address && <Logs key={s.desired} source={s.announced ? { id: s.instanceId, name: s.name } : s} />,
          Terminal:
            !s.address &&
            s.status !== 'REMOVED' &&
            (s.announced ? <Terminal instance={s.instanceId} /> : <Terminal services={[s]} />),
          Charts: !s.address && <Charts id={s.id} />,
          Changes: <Timeline filter={{ objectId: s.id }} logId={s.id} />,
        }}
      />
    </Page>
  );
}

function describePort(
  { port, target, count, protocol, address }: Service['ports'][number],
  nodeAddress?: string,
): string {
  return `${protocol} ${port ? portRange(port, count) : 'any port'} to ${portRange(target, count)} (${audience(address || nodeAddress)})`;
}

function Actions({ of, replica }: { of: Service; replica: boolean }): ReactNode {
  const common = (verb: string): { about: string; variables: { id: string }; command: string } => ({
    about: of.name,
    variables: { id: of.id },
    command: `muster service ${verb} ${of.id}`,
  });
  const runs = of.desired === 'RUNNING' && !of.announced && of.status !== 'UNKNOWN';
  return (
    <>
      {of.announced && (
        <Opens
          label="Edit"
          about={of.name}
          sends={api.UpdateService.text}
          dialog={() => <EditServiceDialog of={of} />}
        />
      )}
      {!replica && (
        <Opens label="Maintenance" sends={api.SetMaintenance.text} dialog={() => <MaintenanceDialog of={of} />} />
      )}
      {runs && <Action label="Restart" op={api.RestartService} {...common('restart')} asks />}
      {runs && !replica && <Action label="Stop" op={api.StopService} {...common('stop')} asks />}
      <Action label="Remove" op={api.RemoveService} {...common('remove')} asks />
      <WhoCan what="change and remove services" />
    </>
  );
}
