import { type Client as Socket, createClient } from 'graphql-ws';
import { ask, headersOf, Refusal, type Session, socketOf } from '../session';
import { requireUnits } from './duration';
import { Mutations, type Risk } from './mutation';
import type { Operation } from './operation';

export interface Follower<Result, Variables> {
  variables: () => Variables; // asked for at each attempt, so that it can name where to resume
  next: (result: Result) => void;
  lost?: () => void; // the connection is gone; another attempt follows
  waits?: (reason: string) => void; // a limit of the server is reached; another attempt follows
  end?: (error?: string) => void; // the server has ended the subscription
}

const forbidden = 4403; // the close code of a key that is no longer valid
const pingEvery = 3000;
const silenceLimit = 8000; // after this, the connection counts as lost
const longestPause = 2000; // between attempts

const whyEnded = (reason: string): string =>
  reason.includes('revoked')
    ? 'The session has ended: you signed out in another tab, or the session or its key was revoked.'
    : reason || 'The session has ended.';

// Client speaks to the API for one session.
export class Client {
  heardAt = Date.now();
  private readonly socket: Socket;
  private readonly mutations: Mutations;
  private readonly watchdog: number;
  private open = false;
  private closed = false;

  constructor(
    readonly session: Session,
    private readonly ended: (reason: string) => void,
    accepts: (risks: Risk[]) => Promise<boolean>, // asks the user
  ) {
    this.mutations = new Mutations((...request) => this.post(...request), accepts);
    this.socket = createClient({
      url: () => socketOf('graphql', session.key),
      connectionParams: headersOf(session.key),
      retryAttempts: 0, // it would repeat old variables
      keepAlive: pingEvery,
      connectionAckWaitTimeout: silenceLimit,
      lazyCloseTimeout: 1000,
      on: {
        message: () => {
          this.open = true;
          this.heardAt = Date.now();
        },
        closed: (event) => {
          this.open = false;
          if (event instanceof CloseEvent && event.code === forbidden) ended(whyEnded(event.reason));
        },
      },
    });
    // A connection looks open after a laptop has slept, or when the server is frozen. Hidden tabs ping too rarely.
    this.watchdog = setInterval(() => {
      if (this.open && !document.hidden && Date.now() - this.heardAt > silenceLimit) this.socket.terminate();
    }, 500);
  }

  close(): void {
    this.closed = true;
    clearInterval(this.watchdog);
    Promise.resolve(this.socket.dispose()).catch(() => undefined);
  }

  async send<Result>(text: string, variables?: unknown): Promise<Result> {
    if (!/^mutation\b/m.test(text)) return this.post(text, variables);
    return (await this.mutations.send(text, variables as Record<string, unknown> | undefined)) as Result;
  }

  private async post<Result>(text: string, variables?: unknown, extensions?: unknown): Promise<Result> {
    try {
      return await ask<Result>(this.session.key, text, variables, extensions);
    } catch (cause) {
      if (cause instanceof Refusal && cause.status === 401) this.ended(cause.message);
      throw cause;
    }
  }

  // run sends an operation. With `at`, a query that can is answered for that time.
  async run<Result, Variables>(op: Operation<Result, Variables>, variables: Variables, at?: string): Promise<Result> {
    requireUnits(variables, op.durations);
    if (!at || !op.past) return this.send(op.text, variables);
    return (await this.send<{ stateAt: Result }>(op.past, { ...variables, at })).stateAt;
  }

  // isUnanswered reports whether this very mutation was sent a short while ago, and its outcome is unknown.
  isUnanswered<Result, Variables>(op: Operation<Result, Variables>, variables: Variables): boolean {
    return this.mutations.findUnanswered(op.text, variables) !== undefined;
  }

  // follow subscribes, and again after each lost connection, until the returned function is called.
  follow<Result, Variables>(op: Operation<Result, Variables>, follower: Follower<Result, Variables>): () => void {
    let pause = 0;
    let timer = 0;
    let stopped = false;
    let stop = (): void => undefined;
    const retry = (): void => {
      if (stopped || this.closed) return;
      follower.lost?.();
      pause = Math.min(pause * 2 + 100, longestPause);
      timer = setTimeout(attempt, pause);
    };
    const refused = ({ message, extensions }: Refused): void => {
      if (extensions?.code === 'LIMIT' && follower.waits) follower.waits(message);
      else if (extensions?.code !== 'UNAVAILABLE') return follower.end?.(message);
      retry();
    };
    const attempt = (): void => {
      stop = this.socket.subscribe<Result>(
        { query: op.text, variables: follower.variables() as Record<string, unknown> },
        {
          next: ({ data, errors }) => {
            pause = 0;
            if (stopped) return;
            if (errors?.[0]) follower.end?.(errors[0].message);
            else if (data) follower.next(data);
          },
          error: (cause) => {
            if (Array.isArray(cause)) refused(cause[0] as Refused);
            else retry();
          },
          complete: () => {
            if (!stopped) follower.end?.();
          },
        },
      );
    };
    attempt();
    return () => {
      stopped = true;
      clearTimeout(timer);
      stop();
    };
  }
}

interface Refused {
  message: string;
  extensions?: { code?: string };
}
