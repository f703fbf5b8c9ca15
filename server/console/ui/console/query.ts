import { useEffect, useRef, useState } from 'react';
import { messageOf } from '../session';
import type { Operation } from './operation';
import type { Update } from './cluster';
import { isOpenTo, useConsole } from './context';

export interface Loaded<T> {
  data?: T;
  error?: string;
  at?: number; // when it was loaded
  outdated?: boolean; // it is the result for the previous variables
}

// A query is repeated at most this often, in milliseconds.
const repeatEvery = 400;
const repeatCostlyEvery = 1500;

const pause = (milliseconds: number): Promise<void> => new Promise((resolve) => setTimeout(resolve, milliseconds));

export type Concerns = (update: Update) => boolean;

interface Reload {
  concerns?: Concerns; // after each update that it matches
  every?: number; // at this interval, in milliseconds
  extent?: number; // when this number changes
  costly?: boolean; // see useCostlyQuery
}

// useLoaded calls load when key changes, after each new connection, and as Reload says. It keeps the last result while
// the key stays the same.
function useLoaded<T>(
  key: string,
  load: () => Promise<T | undefined>,
  { concerns, every, extent, costly }: Reload,
): Loaded<T> {
  const { present, at } = useConsole();
  const [state, setState] = useState<Loaded<T> & { key?: string }>({});
  const latest = useRef({ load, concerns });
  useEffect(() => {
    latest.current = { load, concerns };
  });
  useEffect(() => {
    const run = { busy: false, wanted: false, ended: false };
    const refresh = async (): Promise<void> => {
      run.wanted = true;
      if (run.busy) return;
      for (run.busy = true; run.wanted && !run.ended; await pause(costly ? repeatCostlyEvery : repeatEvery)) {
        run.wanted = false;
        const result = await latest.current.load().then(
          (data) => ({ data, at: present.now() }),
          (cause: unknown) => ({ error: messageOf(cause) }),
        );
        if (!run.ended)
          setState((before) => ({ ...((costly || before.key === key) && before), key, error: undefined, ...result }));
      }
      run.busy = false;
    };
    if (at || present.connection !== 'connecting') void refresh(); // or the first connection loads it
    const stop = present.watch((update) => {
      if (update.reset || (!at && latest.current.concerns?.(update))) void refresh();
    });
    const timer = every && setInterval(() => void refresh(), every);
    return () => {
      run.ended = true;
      clearInterval(timer);
      stop();
    };
  }, [key, present, at, every, extent, costly]);
  if (state.key === key) return state;
  return costly ? { ...state, outdated: true } : {};
}

function useOperation<R, V>(op: Operation<R, V> | undefined, variables: V, reload: Reload): Loaded<R> {
  const { client, at } = useConsole();
  const load = async (): Promise<R | undefined> =>
    op && isOpenTo(client.session, op.text) ? client.run(op, variables, at) : undefined; // a refusal would be audited
  return useLoaded(op?.text + JSON.stringify(variables), load, reload);
}

// useQuery runs a query for the time that the pages show. With `every`, it also polls at that interval.
export function useQuery<R, V>(op: Operation<R, V>, variables: V, concerns?: Concerns, every?: number): Loaded<R> {
  return useOperation(op, variables, { concerns, every });
}

// useCostlyQuery is useQuery for a large result. It repeats less often, and keeps its result while it loads that of
// other variables.
export function useCostlyQuery<R, V>(op: Operation<R, V>, variables: V, concerns: Concerns, every: number): Loaded<R> {
  return useOperation(op, variables, { concerns, every, costly: true });
}

// useLastResult is useCostlyQuery without polling. Without an operation, it has no result.
export function useLastResult<R, V>(op: Operation<R, V> | undefined, variables: V, concerns: Concerns): Loaded<R> {
  return useOperation(op, variables, { concerns, costly: true });
}

interface Connection<Item> {
  nodes: Item[];
  pageInfo: { hasNextPage: boolean; endCursor?: string | null };
}

export interface Pages<Item> extends Loaded<Item[]> {
  more?: () => void; // loads another page; undefined after the last
}

interface Paging<Item> {
  concerns?: Concerns;
  pages?: number; // that are loaded at first; default: 1
  suffices?: (items: Item[]) => boolean; // ends the loading before `pages`
  every?: number;
}

// usePages is useQuery for the connection that `pick` finds in a result.
export function usePages<R, V extends { after?: string | null }, Item>(
  op: Operation<R, V>,
  variables: V,
  options: Paging<Item> & { pick: (result: R) => Connection<Item> | null | undefined },
): Pages<Item> {
  const { client, at } = useConsole();
  const key = op.text + JSON.stringify(variables);
  const [extra, setExtra] = useState({ key, pages: 0 });
  const pages = (options.pages ?? 1) + (extra.key === key ? extra.pages : 0);
  const load = async (): Promise<{ items: Item[]; more: boolean }> => {
    const items: Item[] = [];
    let after: string | null | undefined;
    if (!isOpenTo(client.session, op.text)) return { items, more: false };
    for (let page = 0; page < pages; page++) {
      const connection = options.pick(await client.run(op, { ...variables, after }, at));
      items.push(...(connection?.nodes ?? []));
      if (!connection?.pageInfo.hasNextPage) return { items, more: false };
      if (options.suffices?.(items)) break;
      after = connection.pageInfo.endCursor;
    }
    return { items, more: true };
  };
  const { data, error } = useLoaded(key, load, { concerns: options.concerns, every: options.every, extent: pages });
  const more = (): void => setExtra({ key, pages: pages - (options.pages ?? 1) + 1 });
  return { data: data?.items, error, more: data?.more ? more : undefined };
}

// NodeOf is the type of the objects that a query lists in its only field.
export type NodeOf<R> = NonNullable<R[keyof R]> extends Connection<infer Item> ? Item : never;

// useList is usePages for a query whose only field is a connection.
export function useList<R extends object, V extends { after?: string | null }>(
  op: Operation<R, V>,
  variables: V,
  options?: Paging<NodeOf<R>>,
): Pages<NodeOf<R>> {
  return usePages(op, variables, { ...options, pick: (result) => Object.values(result)[0] as Connection<NodeOf<R>> });
}

// about matches the updates that touch one of the objects, the replicas of an app among them, or what runs in an
// instance among them.
export const about =
  (...ids: (string | undefined)[]): Concerns =>
  ({ updated, removed, changes, why }) => {
    const has = (id: string): boolean => id !== '' && ids.includes(id);
    return (
      updated.some((line) => has(line.id) || has(line.appId) || has(line.instanceId)) ||
      removed.some((line) => has(line.id)) ||
      changes.some((change) => has(change.kind === 'NODE' ? change.objectName : change.objectId)) ||
      (why?.problems.some((problem) => has(problem.id)) ?? false)
    );
  };

export const ofKinds =
  (...kinds: string[]): Concerns =>
  ({ changes }) =>
    changes.some((change) => kinds.includes(change.kind));
