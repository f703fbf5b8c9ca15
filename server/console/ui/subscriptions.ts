import type { SubscriptionClient } from '@graphiql/toolkit';
import type { Client, SubscribePayload } from 'graphql-ws';
import { batchNewest } from './batch';

export const mostEvents = 1000;

export interface Received {
  number: number;
  at: Date;
  result: { data?: unknown; errors?: unknown };
}

export interface Subscription {
  operation?: string | null; // its name
  events: Received[];
  listening: boolean;
  errors?: unknown; // what has ended it
}

interface Run {
  state: Subscription;
  cancel?: () => void;
}

function errorsOf(cause: unknown): unknown {
  if (cause instanceof CloseEvent) return [{ message: `The connection was closed: ${cause.reason || cause.code}` }];
  return cause instanceof Error ? [{ message: cause.message }] : cause;
}

const noResults: AsyncIterableIterator<never> = {
  next: () => Promise.resolve({ done: true, value: undefined }),
  [Symbol.asyncIterator]: () => noResults,
};

// Subscriptions runs at most one subscription for each tab. GraphiQL would end it when another tab is opened.
export class Subscriptions {
  private activeTab = '';
  private readonly byTab = new Map<string, Run>();
  private readonly listeners = new Set<() => void>();

  constructor(private readonly client: Client) {}

  readonly onChange = (listener: () => void): (() => void) => {
    this.listeners.add(listener);
    return () => this.listeners.delete(listener);
  };

  of(tab: string): Subscription | undefined {
    return this.byTab.get(tab)?.state;
  }

  // editorClient returns the client for GraphiQL, to which each subscription seems to end at once.
  editorClient(): SubscriptionClient {
    return {
      iterate: (request) => {
        this.start(request);
        return noResults;
      },
    };
  }

  // setTabs names the tab of the next run, and ends the subscriptions of closed tabs.
  setTabs(active: string, open: string[]): void {
    this.activeTab = active;
    for (const tab of this.byTab.keys()) {
      if (!open.includes(tab)) this.discard(tab);
    }
  }

  // stop ends a subscription, and keeps its events.
  stop(tab: string): void {
    const run = this.byTab.get(tab);
    if (!run) return;
    run.cancel?.();
    run.state = { ...run.state, listening: false };
    this.notify();
  }

  discard(tab = this.activeTab): void {
    this.byTab.get(tab)?.cancel?.();
    this.byTab.delete(tab);
    this.notify();
  }

  private start(payload: SubscribePayload): void {
    this.discard();
    const run: Run = { state: { operation: payload.operationName, events: [], listening: true } };
    const update = (change: Partial<Subscription>): void => {
      run.state = { ...run.state, ...change };
      this.notify();
    };
    const batch = batchNewest<Received>(mostEvents, (events) =>
      update({ events: [...run.state.events, ...events].slice(-mostEvents) }),
    );
    const end = (errors?: unknown): void => {
      batch.flush();
      update({ listening: false, errors: errors ?? run.state.errors });
    };
    let count = 0;
    run.cancel = this.client.subscribe(payload, {
      next: (result) => batch.add({ number: ++count, at: new Date(), result }),
      error: (cause) => end(errorsOf(cause)),
      complete: () => end(),
    });
    this.byTab.set(this.activeTab, run);
    this.notify();
  }

  private notify(): void {
    // The console tells its user when it closes a frame that has a subscription.
    const isListening = [...this.byTab.values()].some(({ state }) => state.listening);
    frameElement?.toggleAttribute('data-listening', isListening);
    for (const listener of this.listeners) listener();
  }
}
