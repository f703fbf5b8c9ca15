import { Check, Layers, Plus } from 'lucide-react';
import type { ReactNode } from 'react';
import { useCluster, useMay } from '../context';
import { counted } from '../format';
import { AddMachine } from '../pages/machines';
import { WhoCan } from '../parts/action';
import { Card } from '../parts/card';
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

// FirstSteps leads from an empty cluster to an app.
export function FirstSteps(): ReactNode {
  const { lines } = useCluster();
  const machines = lines.NODE.all().filter((node) => node.state !== 'SIMULATED').length;
  return (
    <Card title="Run your first app">
      <ol className="home-list home-steps">
        <li>
          {machines > 0 ? (
            <span className="emblem ok">
              <Check />
            </span>
          ) : (
            <span className="emblem">1</span>
          )}
          <div>
            <b>Add a machine</b>
            <p>
              {machines > 0
                ? `The cluster has ${counted(machines, 'machine')}.`
                : 'A Debian machine joins with one command.'}
            </p>
            {machines === 0 && (
              <div className="row">
                <AddMachine />
              </div>
            )}
          </div>
        </li>
        <li>
          <span className={machines > 0 ? 'emblem' : 'emblem idle'}>2</span>
          <div>
            <b>Deploy</b>
            <p>Start from one image, or from a Compose file. You see the plan before anything runs.</p>
            {machines > 0 && (
              <div className="row">
                <DeployLinks project="Paste a Compose file" />
              </div>
            )}
          </div>
        </li>
        <li>
          <span className="emblem idle">3</span>
          <div>
            <b>Give it a domain</b>
            <p>Add a name in the settings of the app, and muster serves it by HTTPS.</p>
          </div>
        </li>
      </ol>
    </Card>
  );
}
