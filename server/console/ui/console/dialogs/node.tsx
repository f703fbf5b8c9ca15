import type { ReactNode } from 'react';
import { useConsole } from '../context';
import { quoted } from '../format';
import * as api from '../operations';
import { Confirm } from '../parts/confirm';
import { Code } from '../parts/copy';
import { Ask } from '../parts/dialog';
import { useQuery } from '../query';
import { Controls, useEdit } from '../settings/edit';
import { labelEdits } from '../settings/input';
import { labels } from '../settings/setting';

export type Node = NonNullable<api.NodePageQuery['node']>;

const fields = { labels: labels('Labels', 'Apps and instances can select their nodes by them.') };

export function NodeLabelsDialog({ of }: { of: Node }): ReactNode {
  const { client, say } = useConsole();
  const { id } = of;
  const read = async (): Promise<Node | null | undefined> => (await client.run(api.NodePage, { id })).node;
  const form = useEdit({ of, read, fields }, async (changes, present): Promise<undefined> => {
    if (!changes.labels) return;
    await client.run(api.LabelNode, { input: { id, ...labelEdits(present.labels, changes.labels as Node['labels']) } });
    say(`The labels of ${id} are saved.`);
  });
  return (
    <Ask title={`Labels of ${id}`} submit="Save" onSubmit={form.submit}>
      <Controls form={form} names={['labels']} />
    </Ask>
  );
}

// RemoveNodeDialog waits for the replicas to move only if all of them can. The server would refuse to wait otherwise.
export function RemoveNodeDialog({ id }: { id: string }): ReactNode {
  const { client, say } = useConsole();
  const plan = useQuery(api.PlanDrain, { id });
  const hasStuckReplica = plan.data?.planDrain?.some((move) => move.instance && move.app && move.action === 'STAY');
  const submit = async (): Promise<undefined> => {
    await client.run(api.RemoveNode, { id, moveReplicas: !hasStuckReplica });
    say(`Remove ${id}: accepted.`);
  };
  return (
    <Confirm
      title={`Remove ${id}?`}
      submit={plan.data || plan.error ? 'Remove' : undefined}
      mutation={api.RemoveNode.text}
      input={{ id, moveReplicas: true }}
      onSubmit={submit}
    >
      <Code text={`muster node remove ${quoted(id)}${hasStuckReplica ? ' --force' : ''}`} />
    </Confirm>
  );
}
