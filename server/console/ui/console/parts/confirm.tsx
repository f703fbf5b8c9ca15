import type { ReactNode } from 'react';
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

// useEffects asks the server what a mutation would stop, replace or delete. The console has no such sentences of its own.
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
export function Confirm({ mutation, input, children, ...dialog }: Request & AskProps): ReactNode {
  const loaded = useEffects({ mutation, input });
  const actions = loaded.data ? {} : { submit: undefined, onSubmit: undefined };
  return (
    <Ask danger leave="Cancel" {...dialog} {...actions}>
      {loaded.data ? <Sentences of={loaded.data} /> : <Trouble of={loaded} />}
      {children}
    </Ask>
  );
}
