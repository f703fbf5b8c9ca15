// Turns edits into an input of deployApp that has nothing but them.
import { messageOf } from '../../session';
import type { Client } from '../client';
import { parseCommand } from '../format';
import { type CheckHeaderInput, type DeployAppInput, type HostInput, ParseVariables } from '../operations';
import { type Name, names, runtimeSettings, settings } from './catalog';
import {
  type Draft,
  type Edit,
  type Edits,
  type Fields,
  hidden,
  makeRow,
  type Row,
  rowsOf,
  same,
  type Stored,
  type Values,
} from './draft';
import type { Setting } from './setting';
import { fromBase64, toBase64, uploadFile } from './upload';

// Invalid is a mistake in one setting.
export class Invalid extends Error {
  constructor(
    readonly setting: Name,
    message: string,
  ) {
    super(message);
  }
}

const linesOf = (text: string): string[] => text.split('\n').filter((line) => line.trim());

function parsePair(line: string): [string, string] {
  const equals = line.indexOf('=');
  if (equals < 1) throw new Error('write each line as NAME=VALUE');
  const value = line.slice(equals + 1);
  return [line.slice(0, equals).trim(), /^".*"$/.test(value) ? (JSON.parse(value) as string) : value];
}

function parseHeader(line: string): CheckHeaderInput {
  const [, header, secret] = /^([^\s=]+) from (\S+)$/.exec(line.trim()) ?? [];
  if (header) return { name: header, secret };
  const [name, value] = parsePair(line);
  return { name, value };
}

// parseValue returns undefined for the default.
function parseValue({ kind, label, required }: Setting, typed: string): unknown {
  const text = typed.trim();
  if (!text && required) throw new Error(`fill in “${label}”, or remove the row`);
  if (!text) return undefined;
  switch (kind) {
    case 'number':
    case 'limit':
      if (kind === 'limit' && /^(none|-1)$/i.test(text)) return -1;
      if (/^\d{1,9}$/.test(text)) return Number(text);
      throw new Error(`“${text}” is not a whole number${kind === 'limit' ? ' or none' : ''}`);
    case 'cores':
      if (Number(text) > 0) return Math.round(100 * Number(text));
      throw new Error(`“${text}” is not a number of cores, such as 0.5`);
    case 'flag':
    case 'choice':
      return text === 'true' || text === 'false' ? text === 'true' : text;
    case 'verbatim':
    case 'password':
      return typed;
    case 'command':
      return parseCommand(text);
    case 'lines':
      return linesOf(text).map((line) => line.trim());
    case 'headers':
      return linesOf(text).map(parseHeader);
    case 'map':
      return Object.fromEntries(linesOf(typed).map(parsePair));
    default:
      return text;
  }
}

// parseRow keeps the stored values of untouched cells, and of fields that the form does not show.
export function parseRow(setting: Setting, { cells, stored }: Row): Values {
  const before = stored && makeRow(setting, stored).cells;
  const values = { ...stored };
  for (const [name, field] of Object.entries(setting.fields!)) {
    if (field.kind === 'content' || field.kind === 'file') continue;
    const isShown = !field.kinds || field.kinds.includes(cells.kind!);
    const isEdited = !before || cells[name] !== before[name];
    if (isShown && isEdited) values[name] = parseValue(field, cells[name] ?? '');
    if (!isShown && cells.kind !== before?.kind) delete values[name];
  }
  return values;
}

// checkLabelName refuses a name that was probably meant as a whole label, such as team=shop or team:shop.
function checkLabelName(name: string, value: string): void {
  if (/[=,\s]/.test(name) || (name.includes(':') && !value)) {
    throw new Error(`“${name}” is not the name of a label: give each label a row, with its value in the second field`);
  }
}

export function parseLabels(setting: Setting, rows: Row[]): Record<string, string> {
  const labels = new Map<string, string>();
  for (const row of rows) {
    const { name, value = '' } = parseRow(setting, row) as { name: string; value?: string };
    if (name !== row.stored?.name) checkLabelName(name, value);
    if (labels.has(name)) throw new Error(`the label ${name} is given twice`);
    labels.set(name, value);
  }
  return Object.fromEntries(labels);
}

// labelEdits returns the labels to set and to remove, so that a request leaves all others as they are.
export function labelEdits(
  before: Record<string, string>,
  after: Record<string, string> = before,
): { set: Record<string, string>; remove: string[] } {
  return {
    set: Object.fromEntries(Object.entries(after).filter(([name, value]) => before[name] !== value)),
    remove: Object.keys(before).filter((name) => !Object.hasOwn(after, name)),
  };
}

async function parseDraft(client: Client, name: Name, draft: Draft): Promise<unknown> {
  const setting = settings[name];
  if (draft === null) return [];
  if (typeof draft === 'string') return parseValue(setting, draft);
  if (setting.kind === 'labels') return draft.length > 0 ? parseLabels(setting, draft) : undefined;
  const all: Values[] = [];
  for (const row of draft) {
    const values = parseRow(setting, row);
    const { content, upload } = row.cells;
    if (setting.fields!.upload && (content || upload || !row.stored)) {
      if (content && upload) throw new Error('give either content or a file to upload');
      const bytes = upload ? fromBase64(upload) : new TextEncoder().encode(content);
      delete values.id;
      if (name === 'secrets') values.value = toBase64(bytes);
      else values.sha256 = await uploadFile(client.session.key, bytes);
    }
    all.push(values);
  }
  return setting.kind === 'object' || all.length === 0 ? all[0] : all;
}

// removedKeys returns the values of a cell that no row has any longer.
function removedKeys({ from, to }: Edit, cell: string): string[] {
  const keysOf = (draft: Draft): string[] => rowsOf(draft).map((row) => row.cells[cell]?.trim() ?? '');
  return keysOf(from).filter((key) => !keysOf(to).includes(key));
}

const emptyValues: Values = { number: 0, cores: 0, flag: false, command: [], lines: [], map: {} };

// changesOf returns the values of the fields in which a form differs from what it began with. The server keeps a field
// that is absent, so an emptied field gets an empty value.
export function changesOf(fields: Record<string, Setting>, before: Fields | undefined, after: Fields): Values {
  const changes: Values = {};
  for (const [name, field] of Object.entries(fields)) {
    const draft = after[name] ?? '';
    if (same(draft, before?.[name] ?? '')) continue;
    if (!Array.isArray(draft)) changes[name] = parseValue(field, draft) ?? emptyValues[field.kind] ?? '';
    else if (field.kind === 'labels') changes[name] = parseLabels(field, draft);
    else changes[name] = draft.map((row) => parseRow(field, row));
  }
  return changes;
}

// hostInput completes the changes of a domain with the defaults that are not empty texts.
export const hostInput = (host: string, changes: Values): HostInput => ({
  ...changes,
  ...(changes.protocol === '' && { protocol: 'HTTP' }),
  ...(changes.requestGrace === '' && { requestGrace: '0s' }),
  host,
});

// parseLogin reads a line USER:PASSWORD. The server keeps the password of a stored user who comes without one.
function parseLogin(line: string, storedLines = ''): string {
  const [user = '', password] = line.split(/:(.*)/);
  if (password && password !== hidden) return line;
  if (linesOf(storedLines).includes(`${user}:${hidden}`)) return user;
  throw new Error(`the login ${user} needs a password: write it as ${user}:PASSWORD`);
}

function changedHosts({ from, to }: Edit): HostInput[] {
  return rowsOf(to).flatMap(({ cells }) => {
    const host = cells.host?.trim() ?? '';
    const before = rowsOf(from).find((row) => row.cells.host === host)?.cells;
    if (same(before, cells)) return [];
    const input = hostInput(host, changesOf(settings.hosts.fields!, before, cells));
    return { ...input, logins: input.logins?.map((login) => parseLogin(login, before?.logins)) };
  });
}

export interface Request {
  input: DeployAppInput;
  notes: string[]; // on pasted variables
}

function addVariables(input: DeployAppInput, pairs: [string, string][]): void {
  const all = new Map(Object.entries(input.env ?? {}));
  for (const [name, value] of pairs) {
    if (all.has(name)) throw new Error(`${name} is given twice`);
    all.set(name, value);
  }
  input.env = Object.fromEntries(all);
  input.removeEnv = input.removeEnv?.filter((name) => !all.has(name));
}

async function addEdit(client: Client, { input, notes }: Request, name: Name, edit: Edit): Promise<void> {
  if (edit.conflict) throw new Error('somebody else has changed this too; choose which change stays');
  if (name === 'env') {
    const { parseVariables } = await client.run(ParseVariables, { text: edit.to as string }).catch((cause: unknown) => {
      throw new Error(messageOf(cause).replace(/^text: /, ''));
    });
    addVariables(input, Object.entries(parseVariables?.env ?? {}));
    notes.push(...(parseVariables?.notes ?? []));
  } else if (name === 'variables') {
    const typed = rowsOf(edit.to).filter((row) => !row.stored || row.cells.value);
    input.removeEnv = removedKeys(edit, 'name');
    addVariables(
      input,
      typed.map((row) => [parseRow(settings.variables, row).name as string, row.cells.value ?? '']),
    );
  } else if (name === 'hosts') {
    Object.assign(input, { hosts: changedHosts(edit), removeHosts: removedKeys(edit, 'host') });
  } else {
    const value = await parseDraft(client, name, edit.to);
    if (value !== undefined) Object.assign(name in runtimeSettings ? (input.runtime ??= {}) : input, { [name]: value });
    else if (name === 'replicas') throw new Error('give a number');
    else (input.reset ??= []).push(name);
  }
}

// keepImplied repeats the settings that the server would change along with the edited ones.
function keepImplied(input: DeployAppInput, edits: Edits, { given, effective }: Stored): void {
  for (const name of ['cpuLimit', 'memLimitMb'] as const) {
    if (input.type && !edits[name]) input[name] = given[name] as number | undefined;
  }
  const [first, ...further] = input.runtime?.ports ?? [];
  if (given.publish && first && further.length === 0 && !first.count && first.target === effective.port) {
    input.publish = { port: first.port, protocol: first.protocol, address: first.address }; // it follows the app's port
    delete input.runtime!.ports;
    return;
  }
  if (!edits.ports || edits.port) return;
  // The port follows the forwarded ports only if it came from one of them, and that now leads elsewhere.
  const port = effective.port as number | undefined;
  const leadsToPort = (draft: Draft): boolean => rowsOf(draft).some((row) => Number(row.cells.target || port) === port);
  const follows = leadsToPort(edits.ports.from) && !leadsToPort(edits.ports.to);
  input.port = (given.port as number | undefined) || (follows ? undefined : port);
}

// buildRequest returns the deployment of some edits to the app [PROJECT/]NAME. stored is undefined for a new app.
export async function buildRequest(client: Client, path: string, edits: Edits, stored?: Stored): Promise<Request> {
  if (!path) throw new Invalid('name', 'give the app a name');
  if (!stored && !edits.image && !edits.command && !edits.deployUrl) throw new Invalid('image', 'name an image to run');
  const slash = path.indexOf('/');
  const project = slash < 0 ? undefined : path.slice(0, slash);
  const request: Request = {
    input: { name: path.slice(slash + 1), project, ifVersion: stored?.version ?? 'none' },
    notes: [],
  };
  for (const name of names) {
    if (!edits[name] || name === 'name') continue;
    await addEdit(client, request, name, edits[name]).catch((cause: unknown) => {
      throw new Invalid(name, messageOf(cause));
    });
  }
  if (stored) keepImplied(request.input, edits, stored);
  return request;
}
