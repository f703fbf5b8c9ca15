// The form of a registered service, and the inputs that it becomes.
import { millisecondsOf } from '../format';
import type * as api from '../operations';
import { labelRows, makeRow, type Row, same, type Values } from '../settings/draft';
import { parseLabels, parseRow } from '../settings/input';
import * as rows from '../settings/rows';
import { choice, labels, list, type Setting, text } from '../settings/setting';
import { describeMistake, type Target } from './address';
import { mapSettings, type SettingName } from './settings';

export type Service = NonNullable<api.ServicePageQuery['service']>;

export interface Draft extends Target, Record<SettingName, string> {
  name: string;
  nodeId: string;
  requireReachable: boolean;
  ports: Row[];
  entries: Row[];
  labels: Row[];
}

const likeService = (field: Setting): Setting => ({ ...field, placeholder: 'Same as the service' });

const remoteKinds = { HTTP: 'HTTP request', TCP: 'TCP connection', GRPC: 'gRPC health check', TTL: 'Reported (TTL)' };

const listOfChecks = (fields: Record<string, Setting>): Setting =>
  list('Health checks', fields, { identity: 'name', add: 'Add a check', initial: { name: 'http', kind: 'HTTP' } });

const checkFields = {
  ...rows.check,
  kind: choice('Kind', { ...rows.check.kind.options, ...remoteKinds }),
  port: likeService(rows.check.port),
  host: likeService(rows.check.host),
  body: { ...rows.check.body, rare: false },
};

const alsoFor = (kind: api.CheckKind, field: Setting): Setting => ({ ...field, kinds: [...field.kinds!, kind] });

function externalCheckFields(): Record<string, Setting> {
  const { name, kind, path, grpcService, body, interval, status, port, host, headers, tls, skipVerify, ...others } =
    checkFields;
  const { query, record, statuses, json, minBytes, method, requestBody, certDays } = rows.externalCheck;
  const externalKind = { ...kind, options: { ...remoteKinds, DNS: 'DNS lookup', PING: 'Ping' } };
  const shown = { kind: externalKind, name, path, grpcService, query, record, body: alsoFor('DNS', body), interval };
  const expected = { status, statuses, json, minBytes };
  const request = { port: alsoFor('DNS', port), host: alsoFor('TCP', host), headers, method, requestBody };
  const certificate = { certDays, tls: alsoFor('TCP', tls), skipVerify: alsoFor('TCP', skipVerify) };
  return { ...shown, ...expected, ...request, ...certificate, ...others };
}

const externalChecks = listOfChecks(externalCheckFields());

// listOf returns how a list of the form is edited, which depends on where the service runs.
export const listOf = (name: keyof typeof lists, { instanceId }: { instanceId: string }): Setting =>
  name === 'checks' && !instanceId ? externalChecks : lists[name];

export const lists = {
  labels: labels('Labels', 'Filters and selectors find the service by them.'),
  checks: listOfChecks(checkFields),
  ports: list(
    'Forwarded ports',
    { ...rows.port, target: { ...likeService(rows.port.target), label: 'Port in the instance' } },
    { add: 'Add a port', hint: 'Whoever reaches such a port of the node reaches the service.' },
  ),
  entries: list(
    'Discovery feed',
    {
      ...rows.entry,
      service: likeService(rows.entry.service),
      address: { ...likeService(rows.entry.address), label: 'Announced address' },
      port: likeService(rows.entry.port),
    },
    {
      add: 'Add an entry',
      initial: { cluster: 'main', protocol: 'http' },
      hint: 'Its entries are published while it is healthy.',
    },
  ),
};

// fieldsOf describes the fields of a service's form, as far as a merge of two edits needs that.
export const fieldsOf = (service: Service): Record<string, Setting> => ({
  ...mapSettings(({ label }) => text(label)),
  ...lists,
  checks: listOf('checks', service),
  nodeId: text('Node'),
});

const firstCheck = (kind: string): Row => ({ key: 'first', cells: { name: 'health', kind } });

export const newDraft = (instanceId = '', publishes = false): Draft => ({
  name: '',
  instanceId,
  address: '',
  nodeId: '',
  port: '',
  ...mapSettings(() => ''),
  requireReachable: false,
  hasDefaultEntry: true,
  isPublishingChosen: false,
  checks: [firstCheck(instanceId ? 'TCP' : 'HTTP')],
  ports: publishes ? [{ key: 'first', cells: {} }] : [],
  entries: [],
  labels: [],
});

// kindsOf returns the labels of the kinds of check that a service can have, which depend on where it runs.
export const kindsOf = (draft: Draft): Record<string, string> => listOf('checks', draft).fields!.kind!.options!;

// withKind sets the kind of the first check. An empty kind removes all checks.
export function withKind(draft: Draft, kind: string): Draft {
  if (!kind) return { ...draft, checks: [] };
  const [first = firstCheck(kind), ...others] = draft.checks;
  return { ...draft, checks: [{ ...first, cells: { ...first.cells, kind } }, ...others] };
}

// withInstance sets where the service runs. A check of a kind that cannot run there becomes a TCP check.
export function withInstance(draft: Draft, instanceId: string): Draft {
  const kinds = kindsOf({ ...draft, instanceId });
  const checks = draft.checks.map((row) =>
    row.cells.kind! in kinds ? row : { ...row, cells: { ...row.cells, kind: 'TCP' } },
  );
  return { ...draft, instanceId, checks };
}

const hasDefaultTimeout = ({ timeout, interval }: Service['checks'][number]): boolean =>
  millisecondsOf(timeout) === Math.min(millisecondsOf(rows.check.timeout.placeholder!), millisecondsOf(interval));

// checkRow leaves out a default timeout, so that it follows the interval.
const checkRow = (check: Service['checks'][number], service: Service): Row =>
  makeRow(listOf('checks', service), {
    ...check,
    port: check.port || undefined,
    status: check.status || undefined,
    minBytes: check.minBytes || undefined,
    certDays: check.certDays || undefined,
    timeout: hasDefaultTimeout(check) ? undefined : check.timeout,
  });

// portRows leaves out assigned ports, which the server keeps, and a target that follows the port of the service.
const portRows = ({ ports, port }: Service): Row[] =>
  ports.map(({ assigned, ...mapping }) => {
    const followsService = ports.length === 1 && mapping.count === 1 && mapping.target === port;
    return makeRow(lists.ports, {
      ...mapping,
      port: assigned ? undefined : mapping.port,
      target: followsService ? undefined : mapping.target,
    });
  });

export const draftOf = (service: Service): Draft => ({
  name: service.name,
  instanceId: service.instanceId,
  address: service.address,
  nodeId: service.node?.id ?? '',
  port: String(service.port || ''),
  ...mapSettings(({ format }) => format(service)),
  requireReachable: service.requireReachable,
  hasDefaultEntry: service.hasDefaultEntries,
  isPublishingChosen: true,
  checks: service.checks.map((check) => checkRow(check, service)),
  ports: portRows(service),
  labels: labelRows(lists.labels, service.labels),
  entries: service.hasDefaultEntries ? [] : service.registerWhenStable.map((entry) => makeRow(lists.entries, entry)),
});

const noPort = -1;

function settingsOf(draft: Draft): Values {
  const parse = (name: keyof typeof lists): Values[] => draft[name].map((row) => parseRow(listOf(name, draft), row));
  const common = {
    port: Number(draft.port) || noPort,
    checks: parse('checks'),
    registerWhenStable: parse('entries'),
    labels: parseLabels(lists.labels, draft.labels),
    ...mapSettings((setting, name) => setting.parse(draft[name])),
  };
  if (draft.instanceId) return { ...common, ports: parse('ports'), requireReachable: draft.requireReachable };
  const mistake = describeMistake(draft.address.trim());
  if (mistake) throw new Error(mistake);
  const external = { ...common, address: draft.address.trim(), nodeId: draft.nodeId };
  return draft.hasDefaultEntry && draft.entries.length === 0
    ? { ...external, registerWhenStable: undefined }
    : external;
}

export const registrationOf = (draft: Draft): api.RegisterServiceInput => ({
  ...settingsOf(draft),
  name: draft.name.trim(),
  instanceId: draft.instanceId,
  port: Number(draft.port),
});

// updateOf returns only the settings in which a draft differs from a service.
export function updateOf(service: Service, draft: Draft): api.UpdateServiceInput {
  const before = settingsOf(draftOf(service));
  const after = settingsOf(draft);
  const changed = Object.entries(after).filter(([name, value]) => !same(value, before[name]));
  const resetEntries = !after.registerWhenStable && !service.hasDefaultEntries;
  return { ...Object.fromEntries(changed), id: service.id, resetEntries, ifVersion: service.settingsVersion };
}
