import type { Client } from './client';
import { type Kind, type Line, LineSet } from './line';
import { Overview, type OverviewSubscription, type ProblemsFragment } from './operations';

export type Update = NonNullable<OverviewSubscription['overview']>;

type Lines = Record<Kind, LineSet>;

const noLines = (): Lines => ({
  NODE: new LineSet(),
  INSTANCE: new LineSet(),
  SERVICE: new LineSet(),
  APP: new LineSet(),
});

// The pages are drawn at most this often, in milliseconds.
const drawEvery = 200;

// Cluster mirrors the subscription `overview`: of the present, or of the time `at`.
export class Cluster {
  lines = noLines();
  why: ProblemsFragment | null = null;
  connection: 'connecting' | 'live' | 'lost' = 'connecting';
  lostAt = 0; // when the server was last heard before the loss
  error = '';
  received = 0; // changes
  revision = 0; // of the newest received change
  gaps = 0;
  clockOffset = 0; // by which the server's clock is ahead
  version = 0; // grows when the pages should be drawn

  private arriving: Lines | null = null; // replaces lines when it is complete
  private cursor: string | null = null;
  private readonly listeners = new Set<() => void>();
  private readonly watchers = new Set<(update: Update) => void>();
  private resting = false;
  private dirty = false;

  constructor(
    private readonly client: Client,
    readonly at?: string,
  ) {}

  // start follows the server until the returned function is called.
  start(): () => void {
    let stop = (): void => undefined;
    let timer = 0;
    const lost = (): void => {
      if (this.connection !== 'lost') this.lostAt = this.client.heardAt;
      this.connection = 'lost';
      this.draw();
    };
    const follow = (): void => {
      stop = this.client.follow(Overview, {
        variables: () => ({ after: this.cursor, at: this.at }),
        next: ({ overview }) => overview && this.apply(overview),
        lost,
        end: (error) => {
          this.error = error ?? '';
          if (this.at) return this.draw();
          lost();
          timer = setTimeout(follow, 2000);
        },
      });
    };
    follow();
    return () => {
      clearTimeout(timer);
      stop();
    };
  }

  private apply(update: Update): void {
    if (update.reset) this.arriving = noLines();
    const lines = this.arriving ?? this.lines;
    for (const line of update.updated) lines[line.kind as Kind].set(line);
    for (const { kind, id } of update.removed) lines[kind as Kind].delete(id);
    this.why = update.why ?? this.why;
    this.received += update.changes.length;
    this.revision = update.changes.at(-1)?.revision ?? this.revision;
    this.gaps += Number(update.gap);
    if (!update.cursor) return;
    const anew = this.arriving !== null;
    [this.lines, this.arriving, this.cursor, this.connection, this.error] = [lines, null, update.cursor, 'live', ''];
    if (!this.at) this.clockOffset = Date.parse(update.at) - Date.now();
    for (const watcher of this.watchers) watcher({ ...update, reset: anew });
    this.draw();
  }

  private draw(): void {
    if ((this.dirty = this.resting)) return;
    this.resting = true;
    this.version++;
    for (const listener of this.listeners) listener();
    setTimeout(() => {
      this.resting = false;
      if (this.dirty) this.draw();
    }, drawEvery);
  }

  // now returns the time that ages count from.
  now(): number {
    return this.at ? Date.parse(this.at) : Date.now() + this.clockOffset;
  }

  all(kind: Kind): readonly Line[] {
    return this.lines[kind].all();
  }

  readonly subscribe = (listener: () => void): (() => void) => {
    this.listeners.add(listener);
    return () => this.listeners.delete(listener);
  };

  // watch calls watcher with each update. `reset` marks the one that completes a new connection.
  watch(watcher: (update: Update) => void): () => void {
    this.watchers.add(watcher);
    return () => this.watchers.delete(watcher);
  }
}
