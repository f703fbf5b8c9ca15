import type { ReactNode } from 'react';
import { useCluster, useConsole } from '../context';
import { shownCommand, cores, counted, mebibytes, quoted, some } from '../format';
import * as api from '../operations';
import { Action, Opens, WhoCan } from '../parts/action';
import { Charts } from '../parts/charts';
import { DeployDialog } from '../parts/deploy';
import { Ask, Field, numberOf } from '../parts/dialog';
import { Missing } from '../parts/gone';
import { Lines } from '../parts/lines';
import { Logs } from '../parts/logs';
import { Facts, Page, Sections } from '../parts/page';
import { Meter, State } from '../parts/state';
import { Table } from '../parts/table';
import { Ago } from '../parts/time';
import { Timeline } from '../parts/timeline';
import { warningsDialog } from '../parts/warnings';
import { Why } from '../parts/why';
import { about, useQuery } from '../query';
import { href } from '../route';

type App = NonNullable<api.AppPageQuery['app']>;

export function AppPage({ id }: { id: string }): ReactNode {
  const loaded = useQuery(api.AppPage, { id }, about(id));
  const app = loaded.data?.app;
  const above = <a href={href('apps')}>Apps</a>;
  if (!app) return <Missing id={id} above={above} of={loaded} />;
  const release = app.releases.find((r) => r.number === app.targetRelease) ?? app.releases[0];
  return (
    <Page
      title={app.why.name}
      above={above}
      beside={<State of={app.why} />}
      actions={<Actions app={app} />}
      source={{ op: api.AppPage, variables: { id }, command: `muster app show ${quoted(app.why.name)}` }}
    >
      <Why of={app.why} loaded={loaded.at} />
      <Rollout app={app} />
      {release && (
        <Facts
          of={{
            Image: release.spec.image,
            Command: shownCommand(release.spec.command),
            Port: release.spec.port,
            'Each replica': [
              release.spec.cpuLimit < 0 ? 'No CPU limit' : cores(release.spec.cpuLimit),
              release.spec.memLimitMb < 0 ? 'no memory limit' : mebibytes(release.spec.memLimitMb),
            ].join(', '),
            Reserves: `${cores(release.reservation.cpuPercent)}, ${mebibytes(release.reservation.memoryMb)}`,
            Volumes: release.spec.volumes.map((v) => v.name).join(', '),
            Variables: release.envNames.join(', '),
          }}
        />
      )}
      <Sections
        label="Parts of the app"
        parts={{
          Replicas: (
            <Lines
              kind="SERVICE"
              noun="replica"
              replicas
              where={(l) => l.appId === app.id}
              empty="It has no replicas."
            />
          ),
          Releases: <Releases app={app} />,
          Logs: <AppLogs id={app.id} />,
          Charts: <Charts id={app.id} />,
          Changes: <Timeline filter={{ objectId: app.id }} logId={app.id} />,
        }}
      />
    </Page>
  );
}

const rollsOut = (app: App): boolean => app.targetRelease !== app.currentRelease && app.targetRelease > 0;

function Rollout({ app }: { app: App }): ReactNode {
  if (!rollsOut(app) || app.desired !== 'RUNNING') return null;
  return (
    <section className="card row rollout" aria-label="Rollout">
      <b>
        {app.paused ? 'Paused' : 'Rolling out'}: release {app.targetRelease}
      </b>
      <Meter
        used={app.updatedReplicas}
        of={app.replicas}
        text={`${app.updatedReplicas} of ${counted(app.replicas, 'replica')} updated`}
      />
      {!app.paused && <Action label="Pause" op={api.PauseRollout} variables={{ id: app.id }} />}
    </section>
  );
}

function Actions({ app }: { app: App }): ReactNode {
  const { name } = app.why;
  const cluster = useCluster();
  const replicas = some(cluster.all('SERVICE').flatMap((l) => (l.appId === app.id ? [l.name] : []))) || 'it has none';
  const of = { about: name, variables: { id: app.id } };
  const command = (verb: string): string => `muster app ${verb} ${quoted(name)}`;
  if (app.desired === 'TERMINATED') return null;
  return (
    <>
      <Opens label="Deploy" look="primary" dialog={() => <DeployDialog app={app} />} />
      <Opens label="Scale" dialog={() => <ScaleDialog app={app} />} />
      {app.desired === 'STOPPED' ? (
        <Action label="Start" op={api.StartApp} {...of} />
      ) : (
        <>
          <Action
            label="Restart"
            op={api.RestartApp}
            {...of}
            command={command('restart')}
            affects={`its replicas are replaced by equal ones, as in a rollout: ${replicas}`}
          />
          <Action
            label="Stop"
            op={api.StopApp}
            {...of}
            command={command('stop')}
            affects={`it answers no requests until it is started again. Its replicas end: ${replicas}`}
          />
        </>
      )}
      <Action
        label="Remove"
        op={api.RemoveApp}
        {...of}
        command={command('remove')}
        affects={`the app is deleted with its releases; volumes stay. Its replicas end: ${replicas}`}
      />
      <WhoCan what="deploy, scale and roll back" />
    </>
  );
}

function ScaleDialog({ app }: { app: App }): ReactNode {
  const { client, say } = useConsole();
  const submit = async (form: FormData): Promise<ReactNode> => {
    const { scaleApp } = await client.run(api.ScaleApp, {
      id: app.id,
      replicas: numberOf(form, 'replicas') ?? app.replicas,
    });
    say(`Scale ${app.why.name}: accepted.`);
    return warningsDialog(`Scale ${app.why.name}`, scaleApp?.warnings);
  };
  return (
    <Ask title={`Scale ${app.why.name}`} submit="Scale" onSubmit={submit}>
      <Field label="Replicas" hint={`It has ${app.replicas} now. With fewer, those with the highest numbers end.`}>
        <input
          name="replicas"
          type="number"
          min={0}
          required
          autoFocus
          defaultValue={app.replicas}
          onFocus={(e) => e.target.select()}
        />
      </Field>
    </Ask>
  );
}

const severities: Record<api.ReleaseStatus, api.Severity> = {
  ROLLING_OUT: 'BUSY',
  CURRENT: 'BUSY', // whether its replicas are healthy is the state of the app
  REPLACED: 'IDLE',
  SUPERSEDED: 'IDLE',
  FAILED: 'CRITICAL',
};

function Releases({ app }: { app: App }): ReactNode {
  return (
    <Table
      label="releases"
      rows={app.releases}
      id={(r) => r.id}
      empty="It has no releases."
      columns={[
        { title: 'Release', cell: (r) => r.number },
        { title: 'State', cell: (r) => <State of={{ state: r.status, severity: severities[r.status] }} /> },
        { title: 'Image', cell: (r) => <bdi className="clamp">{r.spec.image}</bdi> },
        { title: 'Created', cell: (r) => <Ago at={r.createdAt} /> },
        { title: 'By', wide: true, cell: (r) => <bdi className="name">{r.actor}</bdi> },
        {
          title: 'Reason',
          long: true,
          cell: (r) => (
            <>
              <bdi>{r.statusReason || (r.restartOf > 0 && `a restart of release ${r.restartOf}`)}</bdi>
              {r.output && <pre>{r.output}</pre>}
            </>
          ),
        },
        {
          title: 'Actions',
          cell: (r) =>
            r.number !== app.targetRelease &&
            r.status !== 'FAILED' && (
              <Action
                label="Roll back"
                about={`to release ${r.number}`}
                look="small"
                op={api.RollbackApp}
                variables={{ id: app.id, release: r.number }}
                affects={`the replicas of ${app.why.name} are replaced by those of release ${r.number}, with the image ${r.spec.image}`}
              />
            ),
        },
      ]}
    />
  );
}

function AppLogs({ id }: { id: string }): ReactNode {
  const replicas = useCluster()
    .all('SERVICE')
    .filter((line) => line.appId === id);
  return <Logs named sources={replicas} />;
}
