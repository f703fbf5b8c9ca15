import { useEffect, useRef, useState } from 'react';
import { messageOf } from '../../session';
import type { Client } from '../client';
import { useConsole } from '../context';
import { bytes } from '../format';
import * as api from '../operations';
import { pullImage } from '../parts/action';
import { href } from '../route';

export type Result = NonNullable<api.PlanComposeQuery['planCompose']>;

export interface Input {
  name: string;
  file: string;
  variables: string;
  removeVariables: string[];
  hosts: { service: string; host: { host: string; port?: number } }[];
  prune: boolean;
  pull: boolean;
  close?: boolean;
  backup?: boolean;
}

// Draft is a Compose file on its way through plan and deployment.
export interface Draft {
  input: Input;
  version: number; // of the project, when the editing began
  result?: Result;
  current: boolean; // the result is that of the input
  progress: string;
  error: string;
  edit: (change: Partial<Input>) => void;
  plan: (change?: Partial<Input>) => void;
  deploy: (rehearsal?: api.RehearsalOptions) => void;
  discard?: () => void; // undefined without edits
}

type Edits = Pick<Draft, 'input' | 'version'> & { rehearsed?: boolean };

// Edits outlive a visit to another page, but not the session: they may have passwords.
const unsent = new WeakMap<Client, Map<string, Edits>>();

export function useDraft(name: string, file: string, version: number): Draft {
  const { client, say } = useConsole();
  const blank: Edits = {
    input: { name, file, variables: '', removeVariables: [], hosts: [], prune: false, pull: false },
    version,
  };
  const kept = unsent.get(client)?.get(name);
  const wasApplied = kept?.rehearsed && kept.version < version && kept.input.file === file;
  const [state, setState] = useState(kept && !wasApplied ? kept : blank);
  const [planned, setPlanned] = useState<{ input?: Input; result?: Result }>({});
  const [status, setStatus] = useState({ progress: '', error: '' });
  const newest = useRef(0);
  const { input } = state;
  const edited = JSON.stringify(input) !== JSON.stringify(blank.input);
  useEffect(() => {
    const warn = (event: Event): void => event.preventDefault();
    if (edited) addEventListener('beforeunload', warn);
    return () => removeEventListener('beforeunload', warn);
  }, [edited]);

  const report = (progress: string): void => setStatus({ progress, error: '' });
  const fail = (cause: unknown): void => {
    setStatus({ progress: '', error: messageOf(cause) });
    setPlanned({});
  };
  const edit = (change?: Partial<Input>): Input => {
    const next = { version: state.version, input: { ...input, ...change } };
    if (!unsent.has(client)) unsent.set(client, new Map());
    if (change) unsent.get(client)!.set(name, next);
    setState(next);
    return next.input;
  };
  const plan = async (input: Input): Promise<void> => {
    const turn = ++newest.current;
    report('Planning…');
    const { planCompose } = await client.run(api.PlanCompose, { input: { ...input, encryptVariables: true } });
    if (turn !== newest.current) return;
    setPlanned({ input, result: planCompose ?? undefined });
    report('');
  };
  const deploy = async (result: Result, page: string, options?: api.RehearsalOptions): Promise<void> => {
    report(options ? 'Starting the rehearsal…' : 'Deploying…');
    for (const reference of result.missingImages) {
      await pullImage(client, { reference, wait: '500ms' }, (pull) =>
        report(`Pulling ${reference}: ${pull.problem || `${bytes(pull.bytes)} of ${bytes(pull.total)}`}`),
      );
    }
    const { baseVersion, takesOver, closes } = result.plan!;
    const consents = { baseVersion, takeOver: takesOver !== '', close: input.close ?? (closes ? true : undefined) };
    const update = { ...input, ...consents, encryptVariables: true };
    if (options) {
      const rehearsal = (await client.run(api.RehearseCompose, { input: { update, options } })).rehearseCompose!
        .rehearsal!.id;
      unsent.get(client)?.set(name, { ...state, rehearsed: true }); // the file may need a correction
      if (location.hash === page) location.assign(href('projects', result.name, { rehearsal }));
      return;
    }
    const applied = (await client.run(api.ApplyCompose, { input: update })).applyCompose?.plan;
    unsent.get(client)?.delete(name);
    say(applied?.changed ? `Deploying version ${applied.version} of ${result.name}.` : 'Nothing has changed.');
    if (location.hash === page) location.assign(href('projects', result.name));
  };
  const discard = (): void => {
    unsent.get(client)?.delete(name);
    setState(blank);
    setPlanned({});
  };
  return {
    ...state,
    ...status,
    result: planned.result,
    current: planned.input === input,
    edit,
    plan: (change) => void plan(edit(change)).catch(fail),
    deploy: (options) => {
      const page = location.hash;
      deploy(planned.result!, page, options).catch((cause: unknown) =>
        location.hash === page ? fail(cause) : say(messageOf(cause), true),
      );
    },
    discard: edited ? discard : undefined,
  };
}
