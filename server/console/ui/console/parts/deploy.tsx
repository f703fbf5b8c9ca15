import type { ReactNode } from 'react';
import type { Client } from '../client';
import { useConsole } from '../context';
import { bytes } from '../format';
import * as api from '../operations';
import { hrefOf } from '../route';
import { pullImage, whilePulling } from './action';
import { AppPlan } from './app-plan';
import { Ask, Field, textOf } from './dialog';
import { pathOf } from './resource';
import { warningsDialog } from './warnings';

type Progress = (text: string) => void;

interface Deployment {
  input: api.DeployAppInput;
  pull?: api.PullImageInput; // the image is pulled again first
  notes?: string[]; // on pasted variables
  note?: ReactNode;
  onDeployed?: () => void;
}

function PlanDialog({
  plan,
  input,
  pull,
  notes,
  note,
  onDeployed,
}: Deployment & { plan: api.AppPlanPartsFragment }): ReactNode {
  const { client, say } = useConsole();
  const title = `Deploy ${pathOf({ project: input.project || 'main', name: input.name })}`;
  const send = async (): Promise<ReactNode> => {
    const { deployApp } = await client.run(api.DeployApp, { input });
    onDeployed?.();
    say(`${title}: accepted.`);
    const unplanned = deployApp?.warnings.filter((w) => !plan.warnings.some((seen) => seen.code === w.code)) ?? [];
    if (unplanned.length > 0) return warningsDialog(title, unplanned);
    location.assign(hrefOf('APP', deployApp?.app?.id ?? ''));
  };
  const deploy = async (_: FormData, progress: Progress): Promise<ReactNode> => {
    if (pull) {
      await pullImage(client, pull, (p) => progress(`Pulling ${pull.reference}: ${p.problem || bytes(p.bytes)}…`));
      progress('Deploying…'); // throws if the user has cancelled during the last step
    }
    return whilePulling(send, progress);
  };
  return (
    <Ask title={`${title}?`} submit="Deploy" onSubmit={deploy}>
      {notes?.map((text) => (
        <p className="app-warnings" key={text}>
          Pasted variables, {text}.
        </p>
      ))}
      <AppPlan plan={plan} given={Object.keys({ ...input, ...input.runtime })} />
      {plan.changes.some((c) => c.field !== 'host') && note}
    </Ask>
  );
}

// planDeployment returns the dialog that shows the plan of a deployment, and carries it out.
export async function planDeployment(client: Client, deployment: Deployment, progress: Progress): Promise<ReactNode> {
  const image = deployment.pull ? 'INSPECT_ALWAYS' : 'PULL_MISSING';
  const { planApp } = await whilePulling(() => client.run(api.PlanApp, { input: deployment.input, image }), progress);
  return planApp && <PlanDialog {...deployment} plan={planApp} />;
}

interface Props {
  app: { id: string; project: string; name: string };
  image: string;
  note?: ReactNode;
}

// DeployImageDialog deploys another image, or the version that the name of the present one has now.
export function DeployImageDialog({ app, image, note }: Props): ReactNode {
  const { client } = useConsole();
  const plan = async (form: FormData, progress: Progress): Promise<ReactNode> => {
    const { appSettings } = await client.run(api.AppSettings, { id: app.id });
    if (!appSettings) throw new Error('The app no longer exists.');
    const input = {
      name: app.name,
      project: app.project,
      image: textOf(form, 'image'),
      ifVersion: appSettings.version,
    };
    const stored = (await client.run(api.AppImage, { name: input.image })).image;
    const reference = form.has('pull') && stored?.oci?.reference;
    const isAlias = stored?.name === input.image && !/[:/@]/.test(input.image);
    const pull = !reference ? undefined : isAlias ? { reference, name: input.image } : { reference: input.image };
    return planDeployment(client, { input, note, pull }, progress);
  };
  return (
    <Ask title={`Deploy a new release of ${pathOf(app)}`} submit="Show the plan" onSubmit={plan}>
      <Field label="Image" hint="Keep the name to deploy an image that was built again. All other settings stay.">
        <input name="image" defaultValue={image} required autoFocus spellCheck={false} autoComplete="off" />
      </Field>
      <label className="row">
        <input type="checkbox" name="pull" defaultChecked />
        Pull it again if it is from a registry
      </label>
    </Ask>
  );
}
