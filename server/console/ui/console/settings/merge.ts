// Merges the edits of the user with what somebody else has stored meanwhile. Each function takes three forms of one
// thing: `from` is what the user began with, `mine` what the user has made of it, and `theirs` what is stored now.
//
// A form is merged field by field, a list row by row, and a row cell by cell. Only what both have changed differently
// is a conflict. For example, if the user adds the label `team` and somebody else adds `tier`, the result has both.
import { names, settings } from './catalog';
import { type Draft, type Drafts, type Edits, type Row, same } from './draft';
import { list, type Setting, text } from './setting';

interface Forms<T> {
  from: T;
  mine: T;
  theirs: T;
}

export interface Merge {
  winner: 'mine' | 'theirs'; // of each conflict
  conflicts: string[]; // gets a phrase with the other's value for each conflict
  row?: string; // the name of the row whose cells are merged
}

function describeDraft({ fields, none }: Setting, draft: Draft): string {
  if (draft === null) return 'none';
  const describeRow = (row: Row): string => Object.values(row.cells).filter(Boolean).join(' ');
  const described = Array.isArray(draft) ? draft.map(describeRow).join('; ') : draft;
  return described || (fields && !none ? 'none' : 'the default');
}

function addConflict(setting: Setting, theirs: Draft, { conflicts, row }: Merge): void {
  const conflict = `“${setting.label}”${row ? ` of ${row}` : ''} to ${describeDraft(setting, theirs)}`;
  if (!conflicts.includes(conflict)) conflicts.push(conflict);
}

// idOf returns what a row is recognised by. A stored row keeps its id when the user renames it.
function idOf({ identity }: Setting, { stored, cells, key }: Row): string {
  return (identity && ((stored?.[identity] as string | undefined) || cells[identity]?.trim())) || key;
}

// revive returns a row that the other has removed. Its password is gone too, so the user must enter that again.
function revive({ fields }: Setting, row: Row): Row {
  const hasPassword = Object.values(fields!).some(({ kind }) => kind === 'password');
  return hasPassword ? { ...row, stored: undefined } : row;
}

function mergeCells(setting: Setting, before: Row | undefined, mine: Row, theirs: Row, merge: Merge): Row {
  const forms = { from: before?.cells ?? {}, mine: mine.cells, theirs: theirs.cells };
  const row = setting.identity && idOf(setting, theirs);
  return { ...theirs, cells: mergeFields(setting.fields!, forms, { ...merge, row }) };
}

function mergeRows(setting: Setting, lists: Forms<Row[]>, merge: Merge): Row[] {
  const find = (rows: Row[], row: Row): Row | undefined =>
    rows.find((other) => idOf(setting, other) === idOf(setting, row));
  const mergeStored = (theirs: Row): Row[] => {
    const [before, mine] = [find(lists.from, theirs), find(lists.mine, theirs)];
    if (mine) return [mergeCells(setting, before, mine, theirs, merge)];
    if (!before) return [theirs];
    if (same(before, theirs)) return [];
    addConflict(setting, lists.theirs, merge); // the user has removed a row that the other has changed
    return merge.winner === 'theirs' ? [theirs] : [];
  };
  const mergeUnstored = (mine: Row): Row[] => {
    const before = find(lists.from, mine);
    if (!before) return [mine];
    if (same(before, mine)) return [];
    addConflict(setting, lists.theirs, merge); // the user has changed a row that the other has removed
    return merge.winner === 'mine' ? [revive(setting, mine)] : [];
  };
  const repeated = lists.mine.filter((row) => find(lists.mine, row) !== row); // they stay, for the user to correct
  const unstored = lists.mine.filter((row) => !find(lists.theirs, row) && !repeated.includes(row));
  const merged = [...lists.theirs.flatMap(mergeStored), ...unstored.flatMap(mergeUnstored), ...repeated];

  // An empty list has a meaning of its own: a user who keeps one of two logins has not asked for a public site.
  const isEmptyUnasked = merged.length === 0 && lists.mine.length > 0 && setting.kind !== 'labels';
  if (!isEmptyUnasked) return merged;
  addConflict(setting, lists.theirs, merge);
  return merge.winner === 'mine' ? lists.mine.map((row) => revive(setting, row)) : lists.theirs;
}

function mergeLines({ label, separator }: Setting, { from, mine, theirs }: Forms<string>, merge: Merge): string {
  const rowsOf = (lines: string): Row[] =>
    lines
      .split('\n')
      .filter((line) => line.trim())
      .map((line) => ({ key: line.split(separator!)[0]!.trim(), cells: { line } }));
  const setting = list(label, { line: text(label) }, {});
  const merged = mergeRows(setting, { from: rowsOf(from), mine: rowsOf(mine), theirs: rowsOf(theirs) }, merge);
  return merged.map(({ cells }) => cells.line).join('\n');
}

function mergeDraft(setting: Setting, forms: Forms<Draft>, merge: Merge): Draft {
  const { from, mine, theirs } = forms;
  if (same(from, mine)) return theirs;
  if (same(from, theirs) || same(mine, theirs)) return mine;
  const hasRows = ['list', 'labels'].includes(setting.kind) && ![from, mine, theirs].includes(null);
  if (hasRows) return mergeRows(setting, forms as Forms<Row[]>, merge);
  if (setting.separator) return mergeLines(setting, forms as Forms<string>, merge);
  addConflict(setting, theirs, merge);
  return forms[merge.winner];
}

// mergeFields merges a form field by field. `fields` describes those that are lists, or whose name is not their label.
export function mergeFields<T extends object>(fields: Record<string, Setting>, all: Forms<T>, merge: Merge): T {
  const { from, mine, theirs } = all as Forms<Record<string, Draft>>;
  const merged = Object.keys({ ...theirs, ...mine }).map((name) => {
    const valueIn = (form: Record<string, Draft>): Draft => (form[name] === undefined ? '' : form[name]);
    const forms = { from: valueIn(from), mine: valueIn(mine), theirs: valueIn(theirs) };
    return [name, mergeDraft(fields[name] ?? text(name), forms, merge)];
  });
  return Object.fromEntries(merged) as T;
}

// rebaseEdits applies the edits of an app's settings to what is stored now, and omits those that change nothing.
export function rebaseEdits(edits: Edits, now: Drafts): Edits {
  const rebased: Edits = {};
  for (const name of names) {
    const { from, to } = edits[name] ?? {};
    if (from === undefined || to === undefined || same(from, to) || same(to, now[name])) continue;
    const forms = { from, mine: to, theirs: now[name] };
    const changes: string[] = [];
    const keepingMine = mergeDraft(settings[name], forms, { winner: 'mine', conflicts: changes });
    if (changes.length === 0) {
      rebased[name] = { from: now[name], to: keepingMine };
      continue;
    }
    const usingTheirs = mergeDraft(settings[name], forms, { winner: 'theirs', conflicts: [] });
    rebased[name] = { from, to, conflict: { changes, keepingMine, usingTheirs } };
  }
  return rebased;
}
