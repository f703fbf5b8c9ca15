import type { ReactNode } from 'react';
import { useCluster } from '../context';
import { audience, shownCommand } from '../format';
import * as api from '../operations';
import { Action, WhoCan } from '../parts/action';
import { Charts } from '../parts/charts';
import { Missing } from '../parts/gone';
import { AppName } from '../parts/lines';
import { Logs } from '../parts/logs';
import { Facts, Page } from '../parts/page';
import { Sections } from '../parts/sections';
import { Name, State } from '../parts/state';
import { Table } from '../parts/table';
import { Terminal } from '../parts/terminal';
import { Ago } from '../parts/time';
import { Timeline } from '../parts/timeline';
import { Why } from '../parts/why';
import { about, useQuery } from '../query';
import { href } from '../route';

type Service = NonNullable<api.ServicePageQuery['service']>;

export function ServicePage({ id }: { id: string }): ReactNode {
  const line = useCluster().lines.SERVICE.get(id);
  const loaded = useQuery(api.ServicePage, { id }, about(id));
  const s = loaded.data?.service;
  const above = <a href={href('instances', '', { tab: 'services' })}>Services</a>;
  if (!s) return <Missing id={id} above={above} of={loaded} />;
  return (
    <Page
      title={s.name}
      above={above}
      beside={<State of={s.why} />}
      actions={
        s.desired !== 'TERMINATED' && s.status !== 'REMOVED' && <Actions of={s} replica={Boolean(line?.appId)} />
      }
      source={{ op: api.ServicePage, variables: { id }, command: `muster service show ${s.id}` }}
    >
      <Why of={s.why} />
      <Facts
        of={{
          Id: s.id,
          Instance: !s.address && <Name kind="INSTANCE" id={s.instanceId} />,
          Machine: line?.nodeId && <Name kind="NODE" id={line.nodeId} />,
          App: line?.appId && <AppName id={line.appId} />,
          Command: shownCommand(s.command),
          Address: line?.address,
          'Published ports': [...new Set(s.ports.map((p) => audience(p.address || s.node?.publishAddress)))].join('; '),
          Restarts: !s.address && String(s.restarts),
          Variables: s.envNames.join(', '),
          Created: <Ago at={s.createdAt} />,
        }}
      />
      <Sections
        label="Parts of the service"
        parts={{
          Logs: !s.address && <Logs key={s.desired} source={s.announced ? { id: s.instanceId, name: s.name } : s} />,
          Checks: <Checks of={s} />,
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

const severities: Record<api.CheckStatus, api.Severity> = {
  OK: 'OK',
  WARNING: 'WARNING',
  CRITICAL: 'CRITICAL',
  UNKNOWN: 'IDLE',
};

function Checks({ of }: { of: Service }): ReactNode {
  const { stale } = of.why;
  const current = !stale && of.status === 'RUNNING';
  return (
    <Table
      label="checks"
      rows={of.checkResults}
      id={(c) => c.name}
      empty="No check has a result."
      columns={[
        { title: 'Check', cell: (c) => <bdi className="name">{c.name}</bdi> },
        {
          title: 'State',
          cell: (c) => <State of={{ state: c.status, severity: current ? severities[c.status] : 'IDLE', stale }} />,
        },
        { title: 'Since', cell: (c) => <Ago at={c.since} /> },
        { title: 'Output', long: true, cell: (c) => c.output && <pre>{c.output}</pre> },
      ]}
    />
  );
}

function Actions({ of, replica }: { of: Service; replica: boolean }): ReactNode {
  const common = (verb: string): { about: string; variables: { id: string }; command: string } => ({
    about: of.name,
    variables: { id: of.id },
    command: `muster service ${verb} ${of.id}`,
  });
  const runs = of.desired === 'RUNNING' && !of.announced && of.status !== 'UNKNOWN';
  const also = of.ownsInstance ? `, and so is its instance ${of.instanceId} with its disk` : '';
  return (
    <>
      {runs && (
        <Action
          label="Restart"
          op={api.RestartService}
          {...common('restart')}
          affects={`service ${of.name} is stopped and started again`}
        />
      )}
      {runs && !replica && (
        <Action
          label="Stop"
          op={api.StopService}
          {...common('stop')}
          affects={`service ${of.name} stays stopped until you start it`}
        />
      )}
      <Action
        label="Remove"
        op={api.RemoveService}
        {...common('remove')}
        affects={`service ${of.name} is deleted${also}${replica ? '. Its app starts another replica' : ''}`}
      />
      <WhoCan what="restart, stop and remove services" />
    </>
  );
}
