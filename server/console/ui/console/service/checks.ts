// Reads the checks of a service and their results for the list and for the page of a service.
import { millisecondsOf, shownCommand } from '../format';
import type { ProbedFragment, ServicePageQuery } from '../operations';

type Result = ProbedFragment['checkResults'][number];
type Service = NonNullable<ServicePageQuery['service']>;
type Check = Service['checks'][number];

const inBrackets = (address: string): string => (address.includes(':') ? `[${address}]` : address);

// siteCheck returns the first HTTP check of an external service.
const siteCheck = ({ address, checks }: ProbedFragment): ProbedFragment['checks'][number] | undefined =>
  address ? checks.find(({ kind }) => kind === 'HTTP') : undefined;

// urlOf returns the URL that the first HTTP check of an external service requests, as a visitor would write it.
export function urlOf(service: ProbedFragment): string | undefined {
  const { address, port: servicePort } = service;
  const check = siteCheck(service);
  if (!check) return undefined;
  const [scheme, defaultPort] = check.tls ? ['https', 443] : ['http', 80];
  const port = check.port || servicePort;
  const endpoint = port === defaultPort ? inBrackets(address) : `${inBrackets(address)}:${port}`;
  return `${scheme}://${check.host || endpoint}${check.path || '/'}`;
}

// describePlaces lists the URLs of some services, or else their endpoints. A URL with a configured host does not say
// where the request goes, so the endpoints follow it.
export function describePlaces(services: ProbedFragment[], endpointOf: (service: ProbedFragment) => string): string {
  const places = new Set(services.map((service) => urlOf(service) ?? endpointOf(service)));
  const behindHost = services.filter((service) => siteCheck(service)?.host).map(endpointOf);
  return [...places].join(', ') + (behindHost.length > 0 ? ` at ${behindHost.join(', ')}` : '');
}

// passingTimes returns the response times of the checks that pass, in milliseconds.
export const passingTimes = (services: ProbedFragment[]): number[] =>
  services
    .flatMap((service) => service.checkResults)
    .flatMap(({ status, duration }) => (status === 'OK' && duration ? millisecondsOf(duration) : []));

export interface Certificate {
  expiresAt: string;
  hasWarning: boolean;
}

// firstCertificate returns a certificate of which the server warns, or else the one that expires first.
export function firstCertificate(services: ProbedFragment[]): Certificate | undefined {
  const seen = services
    .flatMap((service) => service.checkResults)
    .flatMap(({ certificateExpiresAt: expiresAt, warning }) =>
      expiresAt ? { expiresAt, hasWarning: warning !== '' } : [],
    )
    .sort((a, b) => Date.parse(a.expiresAt) - Date.parse(b.expiresAt));
  return seen.find(({ hasWarning }) => hasWarning) ?? seen[0];
}

// The server stores the time of a report to a long TTL only to within this time, in milliseconds.
const reportPrecision = 5 * 60_000;

// reportTime returns when a TTL check last got a report, if that is known. The time of the last run is more exact than
// the stored time, but a missed report also counts as a run.
function reportTime({ status, at, reportedAt }: Result): string | undefined {
  if (!at) return undefined;
  if (reportedAt) return Date.parse(at) - Date.parse(reportedAt) > reportPrecision ? reportedAt : at;
  return status === 'OK' || status === 'WARNING' ? at : undefined;
}

// lastReport returns the time of the newest known report to the TTL checks of some services.
export const lastReport = (services: ProbedFragment[]): string | undefined =>
  services
    .flatMap(({ checks, checkResults }) =>
      checkResults.filter((result) => checks.some(({ name, kind }) => name === result.name && kind === 'TTL')),
    )
    .flatMap((result) => reportTime(result) ?? [])
    .sort((a, b) => Date.parse(b) - Date.parse(a))[0];

// isTimed reports whether the server runs a check of the service, and so measures its response time.
export const isTimed = ({ address, checks }: ProbedFragment): boolean =>
  address !== '' && checks.some(({ kind }) => kind !== 'TTL');

export function describeCheck(check: Check, { address, port: servicePort }: Service): string {
  const port = `port ${check.port || servicePort}`;
  switch (check.kind) {
    case 'HTTP':
      return `${check.tls ? 'HTTPS' : 'HTTP'} ${check.method && `${check.method} `}${check.path || '/'} at ${port}`;
    case 'GRPC':
      return `gRPC ${check.grpcService} at ${port}`;
    case 'TCP':
      return `${check.tls && address ? 'TLS' : 'TCP'} at ${port}`;
    case 'DNS':
      return `DNS ${check.record || 'A'} of ${check.query} at port ${check.port || servicePort || 53}`;
    case 'PING':
      return 'Ping';
    case 'TTL':
      return 'TTL: the service reports';
    default:
      return `Command: ${shownCommand(check.command)}`;
  }
}

// conditionsOf lists what a check expects of an answer, each as a label and a value.
export function conditionsOf({ kind, status, statuses, body, json, minBytes }: Check): [string, string][] {
  if (kind !== 'HTTP' && kind !== 'DNS') return [];
  const conditions: [string, string][] = [
    ['status', status ? String(status) : statuses.join(', ')],
    ['text', body],
    ...Object.entries(json).map(([path, value]): [string, string] => ['JSON', `${path}=${value}`]),
    ['at least', minBytes ? `${minBytes} bytes` : ''],
  ];
  return conditions.filter(([, value]) => value !== '');
}
