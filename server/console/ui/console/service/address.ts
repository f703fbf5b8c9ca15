// Spreads what was typed into the field of the address over the form of an external service.
import type { Row } from '../settings/draft';

// Target is the part of the form that an address can change.
export interface Target {
  instanceId: string; // empty for an external service
  address: string;
  port: string;
  checks: Row[];
  hasDefaultEntry: boolean; // it applies to an external service without entries
  isPublishingChosen: boolean; // hasDefaultEntry is stored, or the user has set it
}

interface Scheme {
  kind: 'HTTP' | 'TCP';
  hasTLS: boolean;
  defaultPort?: string;
}

const schemes: Record<string, Scheme> = {
  'http:': { kind: 'HTTP', hasTLS: false, defaultPort: '80' },
  'https:': { kind: 'HTTP', hasTLS: true, defaultPort: '443' },
  'tcp:': { kind: 'TCP', hasTLS: false },
  'tls:': { kind: 'TCP', hasTLS: true },
};

const withoutBrackets = (host: string): string => host.replace(/^\[|\]$/g, '');

const pathOf = (url: URL): string => (url.pathname || '/') + url.search;

// describeMistake says why an address that looks like a URL cannot be used. It does not repeat a password.
export function describeMistake(address: string): string | undefined {
  if (!address.includes('://')) return undefined;
  const url = URL.canParse(address) ? new URL(address) : undefined;
  if (!url?.hostname) return 'the address is not a valid URL; write one such as https://shop.example/health';
  const scheme = schemes[url.protocol];
  if (!scheme) return 'begin the URL with http, https, tcp or tls';
  if (url.username || url.password) {
    return 'every VIEWER could read the user and password of this URL; send them in a request header from a secret';
  }
  if (!url.port && !scheme.defaultPort) return 'the URL needs a port, as in tcp://10.0.0.6:5432';
  if (scheme.kind === 'TCP' && pathOf(url) !== '/') return 'only http and https have a path';
  return undefined;
}

function unusedName(wanted: string, checks: Row[]): string {
  const names = new Set(checks.map((row) => row.cells.name));
  let name = wanted;
  for (let number = 2; names.has(name); number++) name = `${wanted}-${number}`;
  return name;
}

// applyURL returns checks of which one requests the URL. It changes a check only if no other could be meant.
function applyURL(checks: Row[], url: URL, { kind, hasTLS }: Scheme): Row[] {
  const tls = hasTLS ? 'true' : '';
  const wanted = { kind, tls, path: kind === 'HTTP' ? pathOf(url) : '' };
  const ofOwnPort = checks.filter(({ cells }) => ['HTTP', 'TCP'].includes(cells.kind!) && !cells.port?.trim());
  const ofKind = ofOwnPort.filter(({ cells }) => cells.kind === kind);
  const candidates = ofKind.length > 0 ? ofKind : ofOwnPort;
  const meant =
    candidates.length === 1 ? candidates[0] : ofKind.find(({ cells }) => kind === 'TCP' || cells.path === wanted.path);
  const changed = checks.map((row) => {
    if (row === meant) return { ...row, cells: { ...row.cells, ...wanted } };
    return ofKind.includes(row) ? { ...row, cells: { ...row.cells, tls } } : row;
  });
  if (meant) return changed;
  const name = unusedName(kind.toLowerCase(), checks);
  return [...changed, { key: `url ${name} `, cells: { name, ...wanted } }];
}

// expandAddress splits HOST:PORT or a URL into the address, the port and a check. It leaves a mistake as it is.
export function expandAddress<Draft extends Target>(draft: Draft): Draft {
  if (draft.instanceId) return draft;
  const address = draft.address.trim();
  const [, host, port] = /^([\w.-]+|\[.+\]):(\d+)$/.exec(address) ?? [];
  if (host && port) return { ...draft, address: withoutBrackets(host), port };
  if (!address.includes('://') || describeMistake(address)) return draft;
  const url = new URL(address);
  const scheme = schemes[url.protocol]!;
  return {
    ...draft,
    address: withoutBrackets(url.hostname),
    port: url.port || scheme.defaultPort!,
    checks: applyURL(draft.checks, url, scheme),
    // As on the command line, a URL is not published, so that its redirects are followed as a visitor would.
    hasDefaultEntry: draft.isPublishingChosen && draft.hasDefaultEntry,
  };
}
