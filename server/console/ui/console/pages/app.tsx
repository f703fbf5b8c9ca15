import { Package, Play, Rocket, RotateCw, Scaling, Square, Trash2 } from 'lucide-react';
import type { ReactNode } from 'react';
import { useCluster, useConsole } from '../context';
import { counted, quoted } from '../format';
import * as api from '../operations';
import { Action, Opens, WhoCan } from '../parts/action';
import { DeployImageDialog } from '../parts/deploy';
import { Ask } from '../parts/dialog';
import { Missing } from '../parts/gone';
import { ExternalLink } from '../parts/link';
import { AppLogs } from '../parts/logs';
import { More } from '../parts/more';
import { Page, Trouble } from '../parts/page';
import { Sections } from '../parts/sections';
import { Meter, Name, State } from '../parts/state';
import { Terminal } from '../parts/terminal';
import { Timeline } from '../parts/timeline';
import { warningsDialog } from '../parts/warnings';
import { Why } from '../parts/why';
import { about, ofKinds, useQuery } from '../query';
import { CopyMark } from '../project/originals';
import { href, useRoute } from '../route';
import { Controls, useEdit } from '../settings/edit';
import { SettingsEditor } from '../settings/editor';
import { number } from '../settings/setting';
import { Overview } from './app-overview';
import { Releases } from './app-releases';
import type { App } from './app-types';

export function AppPage({ id }: { id: string }): ReactNode {
  const { at } = useConsole();
  const known =
    useCluster()
      .all('APP')
      .find((line) => line.name === id)?.id ?? id;
  const loaded = useQuery(api.AppPage, { id }, about(known));
  const present = useQuery(api.AppTraffic, { id }, ofKinds('HOST'), 5000);
  const traffic = at ? undefined : present.data?.app;
  const app = loaded.data?.app;
  const above = <a href={href('apps')}>Apps</a>;
  if (!app) return <Missing id={id} above={above} of={loaded} />;
  const release = app.releases.find((r) => r.number === app.targetRelease) ?? app.releases[0];
  const replicas = rankReplicas(app);
  return (
    <Page
      title={app.why.name}
      above={
        <>
          {above}
          {app.project !== 'main' && (
            <>
              {' '}
              / <Name kind="PROJECT" id={app.project} />
              <CopyMark project={app.project} />
            </>
          )}
        </>
      }
      beside={<State of={app.why} />}
      below={
        <div className="row app-links">
          <span>
            <Package /> <bdi>{release?.spec.image}</bdi>
          </span>
          {traffic?.hosts.slice(0, 3).map((h) => (
            <ExternalLink key={h.name + h.path} url={h.url} />
          ))}
        </div>
      }
      actions={<Actions app={app} image={release?.spec.image ?? ''} />}
      source={{ op: api.AppPage, variables: { id }, command: `muster app show ${quoted(app.why.name)}` }}
    >
      <Rollout app={app} />
      <Sections
        label="Parts of the app"
        parts={{
          Overview: (
            <>
              <Why of={app.why} />
              {release && <Overview app={app} release={release} traffic={traffic} />}
            </>
          ),
          Logs: <AppLogs apps={[app]} releases={app.releases} replicas={replicas} />,
          Releases: <Releases app={app} />,
          Settings: at ? <p className="empty">Go back to now to see the settings.</p> : <Settings app={app} />,
          Terminal: <Terminal services={replicas} />,
          Changes: <Timeline filter={{ objectId: app.id }} logId={app.id} />,
        }}
      />
    </Page>
  );
}

// rankReplicas returns the replicas in the order in which `muster exec` prefers them.
function rankReplicas(app: App): { id: string; name: string }[] {
  const rank = ({ health, reportedHealth, status, replica }: App['services'][number]): number => {
    const healthy = health === 'HEALTHY' || health === 'WARNING';
    if (!healthy && reportedHealth === 'HEALTHY') return 4; // its node or its instance is away
    if (status !== 'RUNNING') return ['REMOVING', 'PENDING', 'LOST'].includes(status) ? 3 : 2;
    return healthy && replica?.serving ? 0 : 1;
  };
  return app.services
    .filter((s) => s.replica?.number)
    .sort((a, b) => rank(a) - rank(b))
    .map(({ id, name, replica }) => ({ id, name: rollsOut(app) ? `${name}, release ${replica?.release}` : name }));
}

function ProjectNote({ app }: { app: App }): ReactNode {
  if (!app.member) return null;
  return (
    <p className="app-note">
      Applying the Compose file of <Name kind="PROJECT" id={app.project} /> again replaces these settings. Domains that
      you add here stay, and so do backup settings that the file lacks.
    </p>
  );
}

function Settings({ app }: { app: App }): ReactNode {
  const { id } = app;
  const loaded = useQuery(api.AppSettings, { id }, (update) => about(id)(update) || ofKinds('HOST', 'RELEASE')(update));
  const stored = loaded.data?.appSettings;
  if (!stored) return <Trouble of={loaded} />;
  return <SettingsEditor app={{ id, path: `${app.project}/${app.name}`, stored }} note={<ProjectNote app={app} />} />;
}

const rollsOut = (app: App): boolean => app.targetRelease !== app.currentRelease && app.targetRelease > 0;

function Rollout({ app }: { app: App }): ReactNode {
  if (!rollsOut(app) || app.desired !== 'RUNNING' || app.replicas === 0) return null;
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

function Actions({ app, image }: { app: App; image: string }): ReactNode {
  const { name } = app.why;
  const edits = useRoute().params.get('tab') === 'settings'; // there, Deploy would seem to send the edits
  const of = { about: name, variables: { id: app.id } };
  const command = (verb: string): string => `muster app ${verb} ${quoted(name)}`;
  if (app.desired === 'TERMINATED') return null;
  return (
    <>
      {!edits && (
        <Opens
          label="Deploy"
          look="primary"
          icon={Rocket}
          dialog={() => <DeployImageDialog app={app} image={image} note={<ProjectNote app={app} />} />}
        />
      )}
      <Opens label="Scale" icon={Scaling} dialog={() => <ScaleDialog app={app} />} />
      {app.desired === 'STOPPED' ? (
        <Action label="Start" icon={Play} op={api.StartApp} {...of} />
      ) : (
        <Action label="Restart" icon={RotateCw} op={api.RestartApp} {...of} command={command('restart')} asks />
      )}
      <More>
        {app.desired !== 'STOPPED' && (
          <Action label="Stop" icon={Square} op={api.StopApp} {...of} command={command('stop')} asks />
        )}
        <Action label="Remove" icon={Trash2} op={api.RemoveApp} {...of} command={command('remove')} asks />
      </More>
      <WhoCan what="deploy, scale and roll back" />
    </>
  );
}

const scaleFields = {
  replicas: number('Replicas', '', { required: true, hint: 'With fewer, those with the highest numbers stop.' }),
};

function ScaleDialog({ app }: { app: App }): ReactNode {
  const { client, say } = useConsole();
  const read = async (): Promise<App | null | undefined> => (await client.run(api.AppPage, { id: app.id })).app;
  const form = useEdit({ of: app, read, fields: scaleFields }, async (changes, present): Promise<ReactNode> => {
    const { replicas } = { ...present, ...changes };
    const { scaleApp } = await client.run(api.ScaleApp, { id: app.id, replicas });
    say(`Scale ${app.why.name}: accepted.`);
    return warningsDialog(`Scale ${app.why.name}`, scaleApp?.warnings);
  });
  return (
    <Ask title={`Scale ${app.why.name}`} submit="Scale" onSubmit={form.submit}>
      <Controls form={form} names={['replicas']} autoFocus />
    </Ask>
  );
}
