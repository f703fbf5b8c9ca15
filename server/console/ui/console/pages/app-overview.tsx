import { Activity, Box, Boxes, Cpu, Globe, type LucideIcon, Rocket } from 'lucide-react';
import type { ReactNode } from 'react';
import { useConsole, useMay } from '../context';
import { audience, cores, counted, mebibytes, portRange, sentence, shownCommand, some } from '../format';
import type { AppTrafficQuery } from '../operations';
import { Card } from '../parts/card';
import { Charts } from '../parts/charts';
import { FailingRequests, mostlyFail } from '../parts/failing';
import { Lines } from '../parts/lines';
import { ExternalLink } from '../parts/link';
import { Facts } from '../parts/page';
import { State } from '../parts/state';
import { Ago } from '../parts/time';
import { hrefOf } from '../route';
import type { App, Release } from './app-types';

interface Props {
  app: App;
  release: Release;
  traffic?: AppTrafficQuery['app']; // undefined in the past
}

function Figure(props: { icon: LucideIcon; label: string; value: ReactNode; children: ReactNode }): ReactNode {
  return (
    <div className="card">
      <dt>
        <props.icon /> {props.label}
      </dt>
      <dd>
        <b>{props.value}</b>
        <span className="muted">{props.children}</span>
      </dd>
    </div>
  );
}

function Figures({ app, release, traffic }: Props): ReactNode {
  const { cpuLimit, memLimitMb } = release.spec;
  const requests = traffic?.hosts.length ? traffic.requests : undefined;
  return (
    <dl className="app-figures">
      <Figure icon={Boxes} label="Replicas" value={`${app.readyReplicas} of ${app.replicas}`}>
        ready
      </Figure>
      <Figure icon={Rocket} label="Release" value={release.number}>
        <Ago at={release.createdAt} /> · <bdi>{release.actor}</bdi>
      </Figure>
      <Figure icon={Activity} label="Requests" value={requests?.count.toLocaleString() ?? '–'}>
        {requests ? `in 5 min, with ${counted(requests.serverErrors, 'error')}` : traffic && 'no domain'}
      </Figure>
      <Figure icon={Cpu} label="Memory limit" value={memLimitMb < 0 ? 'None' : mebibytes(memLimitMb)}>
        {cpuLimit < 0 ? 'no CPU limit' : `CPU limit ${cores(cpuLimit)}`}
      </Figure>
    </dl>
  );
}

function EditLink({ app, group, children }: { app: App; group: string; children: ReactNode }): ReactNode {
  const { at } = useConsole();
  if (!useMay('OPERATOR', true) || at) return null;
  return (
    <a className="button small" href={hrefOf('APP', app.id, { tab: 'settings', group })}>
      {children}
    </a>
  );
}

function Addresses({ app, release: { spec }, traffic }: Props): ReactNode {
  const hosts = traffic?.hosts.map((h) => (
    <div key={h.name + h.path}>
      <ExternalLink url={h.url} /> {h.state !== 'READY' && <State of={h} />}
      {h.stateReason && <bdi className="muted clamp">{sentence(h.stateReason)}</bdi>}
    </div>
  ));
  const ports = spec.ports.map((p) => {
    const mapping = `${p.port ? portRange(p.port, p.count) : 'any'} → ${portRange(p.target, p.count)} ${p.protocol}`;
    const callers = new Set(app.services.map((s) => audience(p.address || s.node?.publishAddress)));
    return callers.size > 0 ? `${mapping} (${[...callers].join('; ')})` : mapping;
  });
  return (
    <Card
      title="Addresses"
      icon={Globe}
      actions={
        <EditLink app={app} group="network">
          Edit domains and ports
        </EditLink>
      }
    >
      <Facts
        of={{
          Domains: hosts?.length === 0 ? 'None' : hosts,
          'Forwarded ports': some(ports) || 'None',
          'In the cluster': <code>{app.domainName + (spec.port ? `:${spec.port}` : '')}</code>,
        }}
      />
    </Card>
  );
}

export function Overview(props: Props): ReactNode {
  const { app, release, traffic } = props;
  const { spec, reservation } = release;
  return (
    <>
      {traffic && app.why.severity === 'OK' && mostlyFail(traffic.requests) && (
        <FailingRequests id={app.id} requests={traffic.requests} />
      )}
      <Figures {...props} />
      <Charts id={app.id} noCPULimit={spec.cpuLimit < 0} />
      <div className="cards app-facts">
        <Addresses {...props} />
        <Card
          title="Program"
          icon={Box}
          actions={
            <EditLink app={app} group="general">
              Edit settings
            </EditLink>
          }
        >
          <Facts
            of={{
              Image: spec.image,
              Command: spec.command.length > 0 && <code className="clamp">{shownCommand(spec.command)}</code>,
              Variables: some(release.envNames),
              Volumes:
                spec.volumes.length > 0 &&
                spec.volumes.map((v) => (
                  <div key={v.path}>
                    <bdi>{v.name || v.hostPath}</bdi>{' '}
                    <span className="muted">
                      at <bdi>{v.path}</bdi>
                    </span>
                  </div>
                )),
              Reserves: `${cores(reservation.cpuPercent)}, ${mebibytes(reservation.memoryMb)}`,
            }}
          />
        </Card>
      </div>
      <Card title="Replicas" icon={Boxes}>
        <Lines kind="SERVICE" noun="replica" replicas where={(l) => l.appId === app.id} empty="It has no replicas." />
      </Card>
    </>
  );
}
