import type { ReactNode } from 'react';
import type { Console } from '../context';
import * as api from '../operations';
import { Ask } from './dialog';
import { FieldChanges } from './diff';
import { splitPath } from './resource';

// changeSetting changes a setting of an app that is no part of its releases. If the deployment would create a release
// all the same, start the app or cause a risk, it returns a dialog that asks first.
export async function changeSetting(
  { client, say }: Console,
  app: string,
  setting: Omit<api.DeployAppInput, 'name'>,
  done: string,
): Promise<ReactNode> {
  const input = { ...splitPath(app), ...setting };
  const apply = async (): Promise<undefined> => {
    await client.run(api.SettingApply, { input });
    say(done);
  };
  const plan = (await client.run(api.SettingPlan, { input })).planApp!;
  if (plan.creates) throw new Error(`the app ${app} no longer exists`);
  const starts = (await client.run(api.DataApp, { id: app })).app?.desired !== 'RUNNING';
  if (plan.release === 0 && !starts) return apply();
  return (
    <Ask key="release" title={`Also deploy ${app}?`} submit="Deploy" danger onSubmit={apply}>
      {starts && <p>The app is stopped. This change starts it.</p>}
      {plan.release > 0 && <p>This creates release {plan.release}, and replaces the replicas.</p>}
      <FieldChanges changes={plan.changes} />
    </Ask>
  );
}
