import { Activity, Layers, type LucideIcon, Plus, Server } from 'lucide-react';
import type { ReactNode } from 'react';
import { useCluster, useMay } from '../context';
import { LaunchButton } from '../dialogs/launch';
import { RegisterButton } from '../dialogs/service';
import { counted } from '../format';
import { AddNode } from '../pages/nodes';
import { WhoCan } from '../parts/action';
import { Card, Emblem } from '../parts/card';
import { href } from '../route';

// DeployLinks offers the two ways to deploy. `project` is the label of the link to a new project.
export function DeployLinks({ project }: { project: string }): ReactNode {
  const { at } = useCluster();
  if (!useMay('OPERATOR', true) || at) return <WhoCan whole what="deploy apps" />;
  return (
    <>
      <a className="button" href={href('new-app')}>
        <Plus />
        Deploy an app
      </a>
      <a className="button primary" href={href('new-project')}>
        <Layers />
        {project}
      </a>
    </>
  );
}

function Step({
  icon,
  title,
  text,
  children,
}: {
  icon: LucideIcon;
  title: string;
  text: string;
  children: ReactNode;
}): ReactNode {
  return (
    <li>
      <Emblem icon={icon} />
      <div>
        <b>{title}</b>
        <p>{text}</p>
        {children && <div className="row">{children}</div>}
      </div>
    </li>
  );
}

// FirstSteps offers what a cluster without apps can do next.
export function FirstSteps(): ReactNode {
  const nodes = useCluster().all('NODE');
  const realNodes = nodes.filter((node) => node.state !== 'SIMULATED').length;
  return (
    <Card title="Next steps">
      <ul className="bare-list home-list home-steps">
        <Step
          icon={Activity}
          title="Watch what you already run"
          text="muster checks a service at any address, records its uptime, and publishes it while it is healthy. This needs no node."
        >
          <RegisterButton look={realNodes === 0 ? 'primary' : undefined} />
        </Step>
        <Step
          icon={Server}
          title="Run instances"
          text={
            realNodes > 0
              ? `The cluster has ${counted(realNodes, 'node')}. An instance is a container for one command or a whole system.`
              : 'Instances and apps run on nodes. A Debian machine joins with one command.'
          }
        >
          {realNodes === 0 && <AddNode />}
          {nodes.length > 0 && <LaunchButton />}
        </Step>
        <Step
          icon={Layers}
          title="Deploy an app"
          text="Start from one image, or from a Compose file. Give it a domain, and muster serves it by HTTPS."
        >
          {realNodes > 0 && <DeployLinks project="Paste a Compose file" />}
        </Step>
      </ul>
    </Card>
  );
}
