import type { ReactNode } from 'react';
import { useConsole } from '../context';
import { counted, some } from '../format';
import { type Labels, parseSearch } from '../labels';
import { PlanInstanceTermination, type PlanInstanceTerminationQuery, TerminateInstances } from '../operations';
import { Opens } from '../parts/action';
import { Ask, textOf } from '../parts/dialog';
import { Input } from '../parts/resource';
import { Warnings } from '../parts/warnings';

type Plan = NonNullable<PlanInstanceTerminationQuery['planInstanceTermination']>;

export function TerminateByLabelButton(): ReactNode {
  return <Opens label="Terminate by label" sends={TerminateInstances.text} dialog={() => <SelectorDialog />} />;
}

// SelectorDialog asks for labels, and then shows the server's plan for them.
function SelectorDialog(): ReactNode {
  const { client } = useConsole();
  const submit = async (form: FormData): Promise<ReactNode> => {
    const { words, selector } = parseSearch(textOf(form, 'labels'));
    if (!selector || words.length > 0) throw new Error('write each label as NAME=VALUE');
    const plan = (await client.run(PlanInstanceTermination, { selector })).planInstanceTermination;
    if (!plan?.instances.length) throw new Error('no instance that can be terminated has these labels');
    return <PlanDialog selector={selector} plan={plan} />;
  };
  return (
    <Ask title="Terminate by label" submit="Review" onSubmit={submit}>
      <Input
        label="Labels"
        name="labels"
        required
        autoFocus
        placeholder="pool=ci"
        hint="Selects the instances that have all of these labels, except replicas and protected instances."
      />
    </Ask>
  );
}

// PlanDialog accepts the risks that it shows. If the request has others by then, the console asks for them too.
function PlanDialog({ selector, plan }: { selector: Labels; plan: Plan }): ReactNode {
  const { client, say } = useConsole();
  const submit = async (): Promise<undefined> => {
    const acknowledge = plan.warnings.map(({ risk }) => risk).filter(Boolean);
    const { terminateInstances } = await client.run(TerminateInstances, { input: { selector, acknowledge } });
    say(`The termination of ${counted(terminateInstances?.instances?.length ?? 0, 'instance')} has begun.`);
  };
  const title = `Terminate ${counted(plan.instances.length, 'instance')}?`;
  return (
    <Ask title={title} submit="Terminate" danger onSubmit={submit}>
      <p>
        This deletes <bdi>{some(plan.instances.map(({ name }) => name))}</bdi> with their disks. Their volumes stay.
      </p>
      <Warnings warnings={plan.warnings} />
    </Ask>
  );
}
