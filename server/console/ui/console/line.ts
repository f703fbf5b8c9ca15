import type { LineFragment } from './operations';

export type Kind = 'NODE' | 'INSTANCE' | 'SERVICE' | 'APP';

// Line is a summary with what lists need, computed once: a collator would take too long for thousands of them.
export interface Line extends LineFragment {
  order: string; // by name, the worst first
  text: string; // what a filter searches
}

// projectOf returns the project of an app, whose name is PROJECT/NAME unless that is the default one.
export const projectOf = ({ name }: Line): string => (name.includes('/') ? name.split('/')[0]! : 'main');

// addressOf returns an address, and who reaches it if it is a forwarded port.
export const addressOf = ({ address, audience }: Line): string => (audience ? `${address} (${audience})` : address);

const ranks = { CRITICAL: 0, WARNING: 1, BUSY: 2, OK: 3, IDLE: 4 };

function lineOf(summary: LineFragment): Line {
  const { id, name, state, nodeId, image, address, audience, severity, unchecked } = summary;
  const order = `${name} ${id}`.toLowerCase().replace(/\d+/g, (digits) => digits.padStart(10, '0'));
  const shownState = unchecked ? 'unchecked' : state.replace('_', ' ');
  const text = [id, name, shownState, nodeId, image, address, audience].join(' ').toLowerCase();
  return Object.assign(summary, { order: ranks[severity] + order, text });
}

// LineSet has the lines of one kind, by id and in order.
export class LineSet {
  private readonly byId = new Map<string, Line>();
  private sorted: Line[] | null = null; // null until it is needed

  get size(): number {
    return this.byId.size;
  }

  get(id: string): Line | undefined {
    return this.byId.get(id);
  }

  // all returns the lines in order. The next change modifies the result.
  all(): readonly Line[] {
    return (this.sorted ??= [...this.byId.values()].sort((a, b) => (a.order < b.order ? -1 : 1)));
  }

  set(summary: LineFragment): void {
    this.delete(summary.id);
    const line = lineOf(summary);
    this.byId.set(line.id, line);
    this.sorted?.splice(this.place(line), 0, line);
  }

  delete(id: string): void {
    const line = this.byId.get(id);
    if (!line) return;
    this.byId.delete(id);
    this.sorted?.splice(this.place(line), 1);
  }

  // place returns the index of the first line that is not before the given one.
  private place({ order }: Line): number {
    const all = this.all();
    let [low, high] = [0, all.length];
    while (low < high) {
      const middle = (low + high) >> 1;
      if (all[middle]!.order < order) low = middle + 1;
      else high = middle;
    }
    return low;
  }
}
