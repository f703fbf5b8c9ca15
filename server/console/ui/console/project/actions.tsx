import { FilePenLine, Globe, Play, Square, Trash2 } from 'lucide-react';
import { type ReactNode, useState } from 'react';
import { messageOf } from '../../session';
import { useConsole, useMay } from '../context';
import { some } from '../format';
import { Declined } from '../mutation';
import * as api from '../operations';
import { HostDialog } from '../dialogs/host';
import { Opens, WhoCan } from '../parts/action';
import { Confirm, Effects } from '../parts/confirm';
import { Ask, textOf } from '../parts/dialog';
import { More } from '../parts/more';
import { Trouble } from '../parts/page';
import { Input } from '../parts/resource';
import { useQuery } from '../query';
import { href } from '../route';
import { RemoveCopy } from './copies';
import { Choice, Effect } from './effect';
import { type App, inOrder, type Project } from './project';
import { OffersUndo } from './rollback';

export function Actions({ project }: { project: Project }): ReactNode {
  const { name, applied, copy } = project;
  const apps = inOrder(project.apps).filter((app) => app.targetRelease > 0 && app.state !== 'COMPLETED');
  const running = apps.filter((app) => app.desired === 'RUNNING');
  const stopped = apps.filter((app) => app.desired === 'STOPPED').reverse();
  if (!useMay('OPERATOR', true)) return <WhoCan whole what="deploy and roll back" />;
  if (applied?.status === 'REMOVING') return null;
  if (copy && copy.purpose !== 'REQUESTED') return null;
  if (copy && copy.status !== 'STARTED') return <RemoveCopy copy={copy} />;
  return (
    <>
      {stopped.length > 0 && (
        <Opens
          label="Start"
          about={name}
          icon={Play}
          dialog={() => <SwitchDialog verb="Start" name={name} apps={stopped} />}
        />
      )}
      {apps.length > 0 && (
        <Opens label="Add domain" icon={Globe} dialog={() => <HostDialog project={name} app={apps[0]?.name} />} />
      )}
      {!project.versions[0]?.commit && (
        <a className="button primary" href={href('new-project', name)}>
          <FilePenLine />
          {project.versions.length > 0 ? 'Edit and deploy' : 'Paste a Compose file'}
        </a>
      )}
      <More>
        {running.length > 0 && (
          <Opens
            label="Stop"
            about={name}
            icon={Square}
            dialog={() => <SwitchDialog verb="Stop" name={name} apps={running} />}
          />
        )}
        <OffersUndo project={project} />
        {copy && <RemoveCopy copy={copy} />}
        {applied && !copy && (
          <Opens label="Remove" about={name} icon={Trash2} dialog={() => <RemoveDialog name={name} />} />
        )}
      </More>
    </>
  );
}

function SwitchDialog({ verb, name, apps }: { verb: 'Start' | 'Stop'; name: string; apps: App[] }): ReactNode {
  const { client, say } = useConsole();
  const stops = verb === 'Stop';
  const submit = async (): Promise<undefined> => {
    const failures: string[] = [];
    for (const app of apps) {
      try {
        await client.send((stops ? api.StopApp : api.StartApp).text, { id: app.id });
      } catch (cause) {
        if (cause instanceof Declined) throw cause;
        failures.push(`${app.name}: ${messageOf(cause)}`);
      }
    }
    if (failures.length > 0) throw new Error(`these apps are unchanged: ${some(failures)}`);
    say(`${verb} ${name}: accepted.`);
  };
  return (
    <Ask title={`${verb} ${name}?`} submit={verb} danger={stops} onSubmit={submit}>
      <p>
        These apps {verb.toLowerCase()}: <b>{some(apps.map((app) => app.name))}</b>.
      </p>
      {stops && apps.map(({ id }) => <Effects key={id} mutation={api.StopApp.text} input={{ id }} />)}
    </Ask>
  );
}

function RemoveDialog({ name }: { name: string }): ReactNode {
  const { client, say } = useConsole();
  const [volumes, setVolumes] = useState(false);
  const input = { name, volumes };
  const loaded = useQuery(api.PlanProjectRemoval, { input });
  const plan = loaded.data?.planProjectRemoval;
  const submit = async (form: FormData): Promise<undefined> => {
    if (volumes && textOf(form, 'name') !== name) throw new Error(`type ${name} to delete its data`);
    await client.run(api.RemoveProject, { input });
    say(`Remove ${name}: accepted.`);
    location.assign(href('projects'));
  };
  return (
    <Confirm
      title={`Remove ${name}?`}
      submit={plan ? 'Remove' : undefined}
      mutation={api.RemoveProject.text}
      input={input}
      onSubmit={plan ? submit : undefined}
    >
      <Choice checked={volumes} onChange={setVolumes}>
        Also delete its volumes
      </Choice>
      <Trouble of={loaded} />
      {plan && <Effect plan={plan} />}
      {volumes && <Input label={`Type ${name} to confirm`} name="name" autoCapitalize="off" />}
    </Confirm>
  );
}
