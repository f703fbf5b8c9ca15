import { type ReactNode, useState } from 'react';
import { useConsole } from '../context';
import { sentence } from '../format';
import { fieldOf } from '../mutation';
import { PlanMutation } from '../operations';
import { type Loaded, useQuery } from '../query';
import { Ask, type AskProps } from './dialog';
import { Trouble } from './page';

// Request is a mutation that the user considers.
interface Request {
  mutation: string; // its text
  input: Record<string, unknown>;
}

// useEffects asks the server what a mutation would stop, replace or delete. The console has no such sentences of its
// own.
function useEffects({ mutation, input }: Request): Loaded<string[]> {
  const loaded = useQuery(PlanMutation, { name: fieldOf(mutation), input });
  return { ...loaded, data: loaded.data?.planMutation ?? undefined };
}

export const Sentences = ({ of }: { of: string[] }): ReactNode =>
  of.map((text) => (
    <p key={text}>
      <bdi>{sentence(text)}</bdi>.
    </p>
  ));

// Effects shows what a mutation would do, in a dialog that has a plan or a form of its own.
export function Effects(request: Request): ReactNode {
  const loaded = useEffects(request);
  return loaded.data ? <Sentences of={loaded.data} /> : <Trouble of={loaded} />;
}

// Confirm is the dialog before a destructive mutation. It can be submitted only when it shows the mutation's effects.
// If these have changed by then, it shows the new ones instead of sending the mutation.
export function Confirm({ mutation, input, children, ...dialog }: Request & AskProps): ReactNode {
  const { client } = useConsole();
  const loaded = useEffects({ mutation, input });
  const [newer, setNewer] = useState<{ than?: string[]; effects: string[] }>();
  const shown = newer && newer.than === loaded.data ? newer.effects : loaded.data;
  const onSubmit: AskProps['onSubmit'] = async (...submission) => {
    if (!dialog.submit) return false;
    // If the plan fails, the mutation says why, or is recognised as one that has already succeeded.
    const present = await client.run(PlanMutation, { name: fieldOf(mutation), input }).catch(() => undefined);
    const effects = present?.planMutation;
    if (effects && effects.join() !== shown?.join()) {
      setNewer({ than: loaded.data, effects });
      throw new Error('the effects have changed meanwhile, so nothing was done. Read them, and confirm again');
    }
    return (await dialog.onSubmit?.(...submission)) as ReactNode;
  };
  const actions = shown ? { onSubmit } : { submit: undefined, onSubmit: undefined };
  return (
    <Ask danger leave="Cancel" {...dialog} {...actions}>
      {shown ? <Sentences of={shown} /> : <Trouble of={loaded} />}
      {children}
    </Ask>
  );
}
