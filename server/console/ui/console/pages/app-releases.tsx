import { ScrollText, Undo2 } from 'lucide-react';
import { type ReactNode, useState } from 'react';
import { plainText } from '../ansi';
import { useConsole } from '../context';
import * as api from '../operations';
import { Opens } from '../parts/action';
import { AppPlan } from '../parts/app-plan';
import { Confirm } from '../parts/confirm';
import { FieldChanges } from '../parts/diff';
import { Trouble } from '../parts/page';
import { Options } from '../parts/resource';
import { State } from '../parts/state';
import { Ago } from '../parts/time';
import { prose } from '../prose';
import { about, ofKinds, useQuery } from '../query';
import { hrefOf } from '../route';
import type { App, Release } from './app-types';

const severities: Record<api.ReleaseStatus, api.Severity> = {
  ROLLING_OUT: 'BUSY',
  CURRENT: 'IDLE', // OK only while the app is
  REPLACED: 'IDLE',
  SUPERSEDED: 'IDLE',
  FAILED: 'CRITICAL',
};

function RollbackDialog({ app, release }: { app: App; release: number }): ReactNode {
  const { client, say } = useConsole();
  const variables = { id: app.id, release };
  const loaded = useQuery(api.PlanAppRollback, variables, about(app.id));
  const plan = loaded.error ? undefined : loaded.data?.planRollback;
  const title = `Roll back to release ${release}`;
  const rollBack = async (): Promise<undefined> => {
    await client.run(api.RollbackApp, variables);
    say(`${title}: accepted.`);
    location.assign(hrefOf('APP', app.id));
  };
  return (
    <Confirm
      title={`${title}?`}
      submit={plan ? 'Roll back' : undefined}
      mutation={api.RollbackApp.text}
      input={variables}
      onSubmit={rollBack}
    >
      <Trouble of={loaded} />
      {plan && <AppPlan plan={plan} rollback />}
    </Confirm>
  );
}

function Entry({ app, release, children }: { app: App; release: Release; children: ReactNode }): ReactNode {
  const { number, status } = release;
  const severity = status === 'CURRENT' && app.why.severity === 'OK' ? 'OK' : severities[status];
  return (
    <li className="card" data-id={release.id} data-status={status}>
      <div className="row card-head">
        <div>
          <h2>
            Release {number} <State of={{ state: status, severity }} />
          </h2>
          <p className="muted">
            <bdi>{release.spec.image}</bdi> · <bdi>{release.actor}</bdi> · <Ago at={release.createdAt} />
            {release.restartOf > 0 && ` · restart of release ${release.restartOf}`}
          </p>
        </div>
        <div className="row">
          <a className="button small" href={hrefOf('APP', app.id, { tab: 'logs', release: String(number) })}>
            <ScrollText />
            Log<span className="unseen"> of release {number}</span>
          </a>
          {number !== app.targetRelease && status !== 'FAILED' && (
            <Opens
              label="Roll back"
              icon={Undo2}
              about={`to release ${number}`}
              look="small"
              dialog={() => <RollbackDialog app={app} release={number} />}
            />
          )}
        </div>
      </div>
      {status === 'FAILED' && (
        <p className="error">
          <bdi>{prose(release.statusReason)}</bdi>
        </p>
      )}
      {release.output && <pre>{plainText(release.output)}</pre>}
      {children}
    </li>
  );
}

// Releases lists the releases of an app, each with what it has changed.
export function Releases({ app }: { app: App }): ReactNode {
  const { at } = useConsole();
  const [from, setFrom] = useState(0);
  const loaded = useQuery(api.AppReleaseChanges, { id: app.id, from }, ofKinds('RELEASE'));
  return (
    <>
      {app.releases.length > 2 && (
        <label className="row tools">
          <span>Compare with</span>
          <select value={from} onChange={(e) => setFrom(Number(e.target.value))}>
            <option value={0}>The release before</option>
            <Options of={app.releases.map((r) => [r.number, `Release ${r.number}`])} />
          </select>
        </label>
      )}
      {loaded.error && <Trouble of={loaded} />}
      <ol className="bare-list app-releases" aria-label="Releases">
        {app.releases.map((release) => {
          const changes = loaded.data?.app?.releases.find((r) => r.number === release.number)?.changes;
          const other = from || app.releases.find((r) => r.number < release.number && r.status !== 'FAILED')?.number;
          return (
            <Entry key={release.id} app={app} release={release}>
              {changes && other !== release.number && (
                <>
                  <p className="muted">
                    {changes.length > 0 ? 'Compared with' : 'The same settings as'} release {other}
                    {at && ', apart from the values of variables'}
                  </p>
                  <FieldChanges changes={changes} />
                </>
              )}
            </Entry>
          );
        })}
      </ol>
    </>
  );
}
