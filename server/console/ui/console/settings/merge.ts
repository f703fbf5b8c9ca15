// Merges the edits of the user with what somebody else has stored meanwhile. Each function takes three forms of one
// thing: `from` is what the user began with, `mine` what the user has made of it, and `theirs` what is stored now. If both
// have changed the same field, the result has the user's value, and `conflicts` gets a sentence with the other one.
import { names, settings } from './catalog';
import { type Draft, type Drafts, type Edits, type Row, same } from './draft';
import type { Setting } from './setting';

interface Forms<T> {
  from: T;
  mine: T;
  theirs: T;
}

// describeDraft returns a draft as a text.
export function describeDraft(draft: Draft): string {
  if (draft === null) return 'none';
  const describeRow = (row: Row): string => Object.values(row.cells).filter(Boolean).join(' ');
  return (Array.isArray(draft) ? draft.map(describeRow).join('; ') : draft) || 'the default';
}

const conflictOf = ({ label }: Setting, theirs: Draft): string => `“${label}” to ${describeDraft(theirs)}`;

function mergeRows(setting: Setting, { from, mine, theirs }: Forms<Row[]>, conflicts: string[]): Row[] {
  const idOf = (row: Row): unknown => (setting.identity && row.stored?.[setting.identity]) || row.key;
  const find = (rows: Row[], row: Row): Row | undefined => rows.find((other) => idOf(other) === idOf(row));
  const isLostBy = (one: Row[], other: Row[]): boolean =>
    from.some((row) => !find(one, row) && !same(row, find(other, row)));
  const kept = theirs.flatMap((row) => {
    const [before, edited] = [find(from, row), find(mine, row)];
    if (!before) return edited ?? row;
    if (!edited) return [];
    const forms = { from: before.cells, mine: edited.cells, theirs: row.cells };
    return { ...row, cells: mergeFields(setting.fields!, forms, conflicts) };
  });
  const merged = [...kept, ...mine.filter((row) => !find(theirs, row) && !same(row, find(from, row)))];
  // An empty list has a meaning of its own. If each has removed one of two logins, neither has made the site public.
  const isEmptyUnasked = merged.length === 0 && mine.length > 0 && theirs.length > 0;
  if (isEmptyUnasked || isLostBy(mine, theirs) || isLostBy(theirs, mine)) conflicts.push(conflictOf(setting, theirs));
  return isEmptyUnasked ? mine : merged;
}

function mergeDraft(setting: Setting, forms: Forms<Draft>, conflicts: string[]): Draft {
  const { from, mine, theirs } = forms;
  if (same(from, mine)) return theirs;
  if (same(from, theirs) || same(mine, theirs)) return mine;
  const hasRows = setting.kind === 'list' && ![from, mine, theirs].includes(null);
  if (hasRows) return mergeRows(setting, forms as Forms<Row[]>, conflicts);
  conflicts.push(conflictOf(setting, theirs));
  return mine;
}

// mergeFields merges a form field by field. `fields` describes those that are lists, or whose name is not their label.
export function mergeFields<T extends object>(fields: Record<string, Setting>, all: Forms<T>, conflicts: string[]): T {
  const { from, mine, theirs } = all as Forms<Record<string, Draft>>;
  const merged = Object.keys({ ...theirs, ...mine }).map((name) => {
    const forms = { from: from[name]!, mine: mine[name]!, theirs: theirs[name]! };
    return [name, mergeDraft(fields[name] ?? { kind: 'text', label: name }, forms, conflicts)];
  });
  return Object.fromEntries(merged) as T;
}

// rebaseEdits applies the edits of an app's settings to what is stored now, and omits those that change nothing.
export function rebaseEdits(edits: Edits, now: Drafts): Edits {
  const rebased: Edits = {};
  for (const name of names) {
    const { from, to } = edits[name] ?? {};
    if (from === undefined || to === undefined || same(from, to) || same(to, now[name])) continue;
    const conflicts: string[] = [];
    const merged = mergeDraft(settings[name], { from, mine: to, theirs: now[name] }, conflicts);
    rebased[name] = conflicts.length > 0 ? { from, to, conflict: true } : { from: now[name], to: merged };
  }
  return rebased;
}
