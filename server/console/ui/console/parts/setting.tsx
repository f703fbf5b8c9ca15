import type { ReactNode } from 'react';
import type { Console } from '../context';
import * as api from '../operations';
import { Ask } from './dialog';
import { FieldChanges } from './diff';
import { splitPath } from './resource';
import { warningsDialog } from './warnings';

// changeSetting changes a setting of an app that is no part of its releases. If the deployment would create a release
// all the same, it returns a dialog that asks first. Otherwise it returns one with the warnings, if there are any.
export async function changeSetting(
  { client, say }: Console,
  app: string,
  setting: Omit<api.DeployAppInput, 'name'>,
  done: string,
): Promise<ReactNode> {
  const input = { ...splitPath(app), ...setting };
  const apply = async (): Promise<ReactNode> => {
    const { deployApp } = await client.run(api.DeployApp, { input });
    say(done);
    return warningsDialog('The change', deployApp?.warnings);
  };
  if (client.isUnanswered(api.DeployApp, { input })) return apply(); // a plan would conflict with the first attempt
  const plan = (await client.run(api.SettingPlan, { input })).planApp!;
  if (plan.creates) throw new Error(`the app ${app} no longer exists`);
  if (plan.release === 0) return apply();
  return (
    <Ask key="release" title={`Also deploy ${app}?`} submit="Deploy" danger onSubmit={apply}>
      <p>This creates release {plan.release}, and replaces the replicas.</p>
      <FieldChanges changes={plan.changes} />
    </Ask>
  );
}
