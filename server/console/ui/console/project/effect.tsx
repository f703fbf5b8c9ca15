import {
  Box,
  CalendarClock,
  Globe,
  HardDrive,
  type LucideIcon,
  Plug,
  Server,
  TriangleAlert,
  Workflow,
} from 'lucide-react';
import type { ReactNode } from 'react';
import { moment, sentence, some } from '../format';
import type {
  AppAction,
  PlanComposeQuery,
  ProjectEffectFragment as Plan,
  SettingChangeFragment as Change,
} from '../operations';
import { Emblem } from '../parts/card';
import { FieldChanges } from '../parts/diff';
import { State, type Verdict } from '../parts/state';

type Service = NonNullable<PlanComposeQuery['planCompose']>['services'][number];

const verdicts: Record<AppAction, Verdict> = {
  CREATE: { state: 'NEW', severity: 'OK' },
  UPDATE: { state: 'UPDATE', severity: 'BUSY' },
  RERUN: { state: 'RESTART', severity: 'BUSY' },
  KEEP: { state: 'UNCHANGED', severity: 'IDLE' },
  REMOVE: { state: 'REMOVE', severity: 'CRITICAL' },
  ORPHAN: { state: 'NOT_IN_THE_FILE', severity: 'WARNING' },
};
const kept: Verdict = { state: 'KEPT', severity: 'IDLE' };

interface Props {
  plan: Plan;
  services?: Service[];
  asked?: string[]; // the messages of warnings that the caller shows
  volumes?: ReactNode; // the items that stand for the mounted volumes
}

// Effect shows the plan of a deployment, a rollback or a removal.
export function Effect({ plan, services, asked, volumes }: Props): ReactNode {
  const all = [...plan.warnings, ...plan.apps.flatMap((app) => app.plan?.warnings ?? [])];
  const warnings = [...new Map(all.map((w) => [w.message, w])).values()].filter((w) => !asked?.includes(w.message));
  return (
    <>
      <ul className="bare-list plan-list" aria-label="Planned changes">
        {plan.apps.map((app) => (
          <AppEffect key={app.name} app={app} service={services?.find((s) => s.app === app.name)} />
        ))}
        {plan.jobs.map(({ name, action, nextTimes: [next] }) => (
          <Item
            key={name}
            icon={CalendarClock}
            name={name}
            verdict={verdicts[action]}
            hint={next ? `Next run: ${moment(next)}` : 'Job'}
          />
        ))}
        {volumes ?? <VolumeEffects plan={plan} />}
        {plan.volumes.map((v) => (
          <Item
            key={v.name}
            icon={HardDrive}
            name={v.name}
            hint={sentence(v.reason)}
            verdict={v.deleted ? { state: 'DELETE_WITH_ITS_DATA', severity: 'CRITICAL' } : kept}
          />
        ))}
      </ul>
      {plan.backsUp.length > 0 && (
        <p className="muted">
          Backed up first, for a rollback with data: <bdi>{some(plan.backsUp)}</bdi>
        </p>
      )}
      {warnings.map((w) => (
        <div key={w.message} className="plan-finding">
          <TriangleAlert />
          <div>
            <bdi>{sentence(w.message)}.</bdi>
            <details>
              <summary>How to avoid it</summary>
              <bdi>{sentence(w.avoid)}</bdi>
            </details>
          </div>
        </div>
      ))}
    </>
  );
}

export function Item(props: {
  icon: LucideIcon;
  name: string;
  hint?: string;
  verdict: Verdict;
  children?: ReactNode;
}): ReactNode {
  return (
    <li data-id={props.name}>
      <div className="project-head">
        <Emblem icon={props.icon} />
        <div>
          <b>
            <bdi>{props.name}</bdi>
          </b>
          {props.hint && (
            <small>
              <bdi>{props.hint}</bdi>
            </small>
          )}
        </div>
        <State of={props.verdict} />
      </div>
      {props.children && <div className="plan-details">{props.children}</div>}
    </li>
  );
}

// reword replaces the placeholders of hidden values, and what only the API calls so.
function reword(change: Change): Change {
  const { field, from, to } = change;
  if (field === 'dependsOn') return { field: 'Dependencies', from: from.toLowerCase(), to: to.toLowerCase() };
  if (field.includes('.')) return change;
  if (to === '(another value)') return { field, from: '', to: 'new value' };
  return { field, from: from.replace('(a value)', 'removed'), to: to.replace('(a value)', 'added') };
}

function AppEffect({ app, service }: { app: Plan['apps'][number]; service?: Service }): ReactNode {
  const { placements = [], changes = [], newHosts = [], volumes = [] } = app.plan ?? {};
  const withPort = (host: string): string => {
    const port = newHosts.find((added) => added.host === host)?.port;
    return port ? `${host} at port ${port}` : host;
  };
  const nodes = new Set(placements.filter((p) => p.node && p.action !== 'REMOVE').map((p) => p.node));
  const waits = placements.find((p) => p.action === 'WAIT');
  const hasData = volumes.some((v) => v.use !== 'TEMPORARY');
  const fact = (Icon: LucideIcon, label: string, names: string[] = []): ReactNode =>
    names.length > 0 && (
      <span>
        <Icon /> {label} <bdi>{some(names)}</bdi>
      </span>
    );
  return (
    <Item icon={Box} name={app.name} hint={service?.image} verdict={verdicts[app.action]}>
      {app.action !== 'KEEP' && (
        <div className="row project-facts">
          {fact(Server, 'On', [...nodes])}
          {fact(Workflow, 'After', service?.dependsOn)}
          {fact(Globe, 'Serves', service?.hosts.map(withPort))}
          {fact(Plug, 'Forwards', service?.ports)}
        </div>
      )}
      {app.action !== 'CREATE' && changes.length > 0 && <FieldChanges changes={changes.map(reword)} />}
      {app.reason && app.action !== 'ORPHAN' && <p className="muted">{sentence(app.reason)}</p>}
      {placements.some((p) => p.action === 'STOP_FIRST') && (
        <p className="muted">
          It stops before its replacement starts.
          {!hasData && (
            <>
              {' '}
              <code>order: start-first</code> avoids that, if two replicas can run at once.
            </>
          )}
        </p>
      )}
      {waits && <p className="error">It has to wait: {waits.reason}</p>}
    </Item>
  );
}

function VolumeEffects({ plan }: { plan: Plan }): ReactNode {
  const mounts = plan.apps.flatMap((app) => app.plan?.volumes.map((v) => ({ ...v, app: app.name })) ?? []);
  return [...new Set(mounts.map((mount) => mount.volume))].filter(Boolean).map((name) => {
    const own = mounts.filter((mount) => mount.volume === name);
    const used: Verdict = own.some((mount) => mount.use === 'NEW') ? { state: 'NEW_AND_EMPTY', severity: 'OK' } : kept;
    return (
      <Item
        key={name}
        icon={HardDrive}
        name={name}
        hint={some([...new Set(own.map((mount) => `${mount.path} in ${mount.app}`))])}
        verdict={
          own.every((mount) => mount.use === 'LEFT_BEHIND') ? { state: 'LEFT_BEHIND', severity: 'WARNING' } : used
        }
      />
    );
  });
}

export function Choice(props: { checked: boolean; onChange: (checked: boolean) => void; children: string }): ReactNode {
  return (
    <label className="plan-choice">
      <input type="checkbox" checked={props.checked} onChange={(event) => props.onChange(event.target.checked)} />
      <span>{props.children}</span>
    </label>
  );
}
