// Settings as the form holds them, and the edits that the user has made to them.
import { commandLine, inCores } from '../format';
import type { AppSettingsQuery, CheckHeaderInput, HostSettingsFragment } from '../operations';
import { type Name, names, settings } from './catalog';
import type { Setting } from './setting';

export type Stored = NonNullable<AppSettingsQuery['appSettings']>;
export type Values = Record<string, unknown>;

export interface Row {
  cells: Record<string, string>;
  stored?: Values; // undefined for a new row
  key: string;
}

// Draft is the text of a field, or the rows of a list. Either is empty for the default; null is an empty list.
export type Draft = string | Row[] | null;
export type Fields = Record<string, Draft>;
export type Drafts = Record<Name, Draft>;

// Conflict describes what both the user and somebody else have changed. Both results have all other changes of both.
export interface Conflict {
  changes: string[]; // those of the other, as in “Replicas” to 3
  keepingMine: Draft;
  usingTheirs: Draft;
}

export interface Edit {
  from: Draft; // what was stored when the user made the edit
  to: Draft;
  conflict?: Conflict;
}

export type Edits = Partial<Record<Name, Edit>>;

export const hidden = '••••••••';

export const same = (a: unknown, b: unknown): boolean => JSON.stringify(a) === JSON.stringify(b);

export const rowsOf = (draft: Draft | undefined): Row[] => (Array.isArray(draft) ? draft : []);

export const flatten = (input: Values = {}): Values => ({ ...input, ...(input.runtime as Values | undefined) });

// A value with a line break, or in quotes, is written as JSON.
const formatPair = ([name, value]: [string, string]): string =>
  `${name}=${/[\r\n]|^".*"$/.test(value) ? JSON.stringify(value) : value}`;

const formatHeader = ({ name, value, secret }: CheckHeaderInput): string =>
  secret ? `${name} from ${secret}` : formatPair([name, value ?? '']);

export function formatValue(setting: Setting, value: unknown): string {
  if (value === undefined || value === null) return '';
  if (setting.kind === 'map') return Object.entries(value).map(formatPair).join('\n');
  const text = `${value as string}`;
  switch (setting.kind) {
    case 'command':
      return commandLine(value as string[]);
    case 'cores':
      return String(inCores(value as number));
    case 'lines':
      return (value as string[]).join('\n');
    case 'headers':
      return (value as CheckHeaderInput[]).map(formatHeader).join('\n');
    case 'flag':
      return value === Boolean(setting.on) ? '' : text;
    case 'choice':
      return text in setting.options! ? text : '';
    case 'limit':
      return Number(value) < 0 ? 'none' : text;
    default:
      return text;
  }
}

export function makeRow({ fields }: Setting, stored: Values): Row {
  const cells = Object.entries(fields!).map(([name, field]) => [name, formatValue(field, stored[name])] as const);
  return { cells: Object.fromEntries(cells), stored, key: JSON.stringify(stored) };
}

export const labelRows = (setting: Setting, labels?: Record<string, string>): Row[] =>
  Object.entries(labels ?? {}).map(([name, value]) => makeRow(setting, { name, value }));

export function makeDraft(setting: Setting, value: unknown): Draft {
  if (setting.none && same(value, [])) return null;
  if (!setting.fields) return formatValue(setting, value);
  if (setting.kind === 'labels') return labelRows(setting, value as Record<string, string> | undefined);
  return ([value ?? []].flat() as Values[]).map((stored) => makeRow(setting, stored));
}

// valuesOfHost returns the settings of a domain under the names of its input, without the defaults of numbers.
export const valuesOfHost = (host: HostSettingsFragment): Values => ({
  ...host,
  host: host.name + host.path,
  port: host.port || undefined,
  rateBurst: host.rateBurst || undefined,
  requestGrace: host.requestGrace === '0s' ? undefined : host.requestGrace,
});

// makeDrafts returns the form of an app without edits. stored is undefined for a new app.
export function makeDrafts(stored?: Stored): Drafts {
  const values = flatten(stored?.given);
  if (values.publish && !(values.ports as Values[] | undefined)?.length) {
    values.ports = [{ ...values.publish, target: stored?.effective.port }];
  }
  values.variables = stored?.envNames.map((name) => ({ name }));
  values.hosts = stored?.hosts.map((host) => ({
    ...valuesOfHost(host),
    logins: host.users.map((user) => `${user}:${hidden}`),
  }));
  return Object.fromEntries(names.map((name) => [name, makeDraft(settings[name], values[name])])) as Drafts;
}
