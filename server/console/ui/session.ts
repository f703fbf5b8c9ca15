// Who is signed in. The key is in sessionStorage, or in localStorage for a user who has chosen to stay signed in. It is
// never in the address or in a log.
import { deleteWorkspace } from './workspace';

const place = 'muster:key';

// All scripts are one folder below the root of the server, which may have a path prefix.
export const base = new URL('..', import.meta.url);
export const api = new URL('graphql', base);

const lastingPlace = `muster:key:${base.pathname}`;

// With several servers, requests go to the next one after one has not answered.
let server = base;
let servers: URL[] = [];

function learnServers(response: Response): void {
  const addresses = response.headers.get('muster-servers')?.split(',') ?? [];
  if (addresses.length > 0) servers = [base, ...addresses.map((address) => new URL(`https://${address}/`))];
}

function leaveServer(failed: URL): void {
  const all = [...new Set(servers.map((url) => url.href))];
  if (server === failed && all.length > 1) server = new URL(all[(all.indexOf(failed.href) + 1) % all.length]!);
}

export interface Session {
  key: string; // empty: the server asks for none
  keyId: string; // of the access key that has signed in
  name: string;
  role: string;
  nodes: string[]; // the scope; empty: the whole cluster
  deployer?: { project: string; operations: string[] }; // for the key of one project
  until: string | null;
  temporary: boolean; // the key was made for this browser, and ends by itself
  long: boolean; // it was made to stay signed in
}

// takeCode returns the code of a one-time link, or '', and takes it out of the address bar before anything else can
// read it there.
export function takeCode(): string {
  const code = location.hash.slice(1);
  if (!code.startsWith('muster_')) return '';
  history.replaceState(null, '', location.pathname + location.search);
  return code;
}

export const linked = takeCode();

// Refusal is a request that has failed.
export class Refusal extends Error {
  constructor(
    readonly status: number, // of HTTP; 0: there was no answer
    message: string,
    readonly code = '', // of a GraphQL error
    readonly details: Record<string, unknown> = {}, // its extensions
  ) {
    super(message);
  }
}

export const messageOf = (cause: unknown): string => (cause instanceof Error ? cause.message : String(cause));

export const headersOf = (key: string): Record<string, string> => (key ? { authorization: `Bearer ${key}` } : {});

interface Answer<T> {
  data: T;
  errors?: { message: string; extensions?: { code?: string } }[];
}

// reasonOf returns why the server has refused a request.
export async function reasonOf(response: Response): Promise<string> {
  const body = (await response.json().catch(() => null)) as Answer<unknown> | null;
  return body?.errors?.[0]?.message ?? `The server, or a proxy in front of it, answered ${response.status}.`;
}

async function send(path: string, key: string, body: unknown, seconds = 90): Promise<Response> {
  const asked = server;
  const response = await request(new URL(path, asked), key, body, seconds).catch((cause: unknown) => {
    leaveServer(asked);
    throw cause;
  });
  if (response.status === 503) leaveServer(asked);
  learnServers(response);
  return response;
}

function request(url: URL, key: string, body: unknown, seconds: number): Promise<Response> {
  return fetch(url, {
    method: 'POST',
    headers: { 'content-type': 'application/json', ...headersOf(key) },
    body: JSON.stringify(body),
    cache: 'no-store',
    credentials: 'omit',
    redirect: 'error',
    signal: AbortSignal.timeout(seconds * 1000),
  });
}

async function post(path: string, key: string, body: unknown): Promise<unknown> {
  const response = await send(path, key, body).catch(() => {
    throw new Refusal(0, 'The server does not answer: is it running? Try again when it is.');
  });
  if (!response.ok) throw new Refusal(response.status, await reasonOf(response));
  return response.status === 204 ? null : response.json();
}

// ask sends a query or a mutation. It throws the first error of the answer.
export async function ask<T>(key: string, query: string, variables?: unknown, extensions?: unknown): Promise<T> {
  const { data, errors } = (await post('graphql', key, { query, variables, extensions })) as Answer<T>;
  if (errors?.[0]) throw new Refusal(200, errors[0].message, errors[0].extensions?.code, errors[0].extensions);
  return data;
}

// socketOf returns the address of a WebSocket below the server. It carries the proof that this page has the server's
// origin, which a WebSocket needs behind a proxy that changes the header Host.
export async function socketOf(path: string, key: string): Promise<string> {
  const response = await send('graphql', key, { query: '{ __typename }' }, 5).catch(() => null);
  const url = new URL(path, server);
  url.protocol = url.protocol === 'https:' ? 'wss:' : 'ws:';
  return `${url.href}?origin-token=${response?.headers.get('muster-origin-token') ?? ''}`;
}

interface Whoami {
  id: string;
  name: string;
  role: string;
  parent: string;
  createdBy: string;
  createdAt: string;
  expiresAt: string | null;
  scope: { nodes: string[]; project: string };
}

const longFrom = 13 * 3600_000; // an ordinary session has 12 hours

// whoIs returns the session of a key. No key is enough for a server that asks for none.
async function whoIs(key: string): Promise<Session> {
  const query =
    '{ whoami { id name role parent createdBy createdAt expiresAt scope { nodes project } } deployerOperations }';
  const { whoami, deployerOperations } = await ask<{ whoami: Whoami | null; deployerOperations: string[] }>(key, query);
  if (whoami) {
    const name = whoami.parent ? whoami.createdBy : whoami.name;
    const temporary = whoami.parent !== '';
    const long = temporary && Date.parse(whoami.expiresAt ?? '') - Date.parse(whoami.createdAt) > longFrom;
    const { nodes, project } = whoami.scope;
    const deployer = project ? { project, operations: deployerOperations } : undefined;
    const keyId = whoami.parent || whoami.id;
    return { key, keyId, name, role: whoami.role, nodes, deployer, until: whoami.expiresAt, temporary, long };
  }
  forget(key);
  return { key: '', keyId: '', name: '', role: 'ADMIN', nodes: [], until: null, temporary: false, long: false };
}

// redeem exchanges a code for a session, and makes it that of this tab.
async function redeem(code: string, stay = false): Promise<Session> {
  const session = await keep(((await post('sign-in', '', { code })) as { key: string }).key);
  setStaying(session, stay || session.long);
  return session;
}

export const isStaying = ({ key }: Session): boolean => localStorage.getItem(lastingPlace) === key;

// setStaying sets whether a session outlives the browser's tabs. An access key never does.
export function setStaying(session: Session, stay: boolean): void {
  if (stay && session.temporary) localStorage.setItem(lastingPlace, session.key);
  else if (isStaying(session)) localStorage.removeItem(lastingPlace);
}

// keep makes a key that of this tab, if it is valid.
export async function keep(key: string): Promise<Session> {
  const session = await whoIs(key);
  if (session.key) sessionStorage.setItem(place, key);
  return session;
}

export const storedKey = (): string => sessionStorage.getItem(place) ?? localStorage.getItem(lastingPlace) ?? '';

// resume returns the session that this tab has, or the one that code signs in to. It throws when there is none; the
// message is for the panel, and empty when no sign-in was tried.
export async function resume(code: string): Promise<Session> {
  const before = storedKey();
  try {
    if (!code) return await keep(before);
    const session = await redeem(code);
    // A link does not end a session that is meant to stay, unless it has taken its place.
    if (before && before !== localStorage.getItem(lastingPlace)) void end(before);
    return session;
  } catch (cause) {
    const refusal = cause as Refusal;
    if (before && refusal.status === 401 && !code) forget(before);
    if (code) return resume('').catch(() => Promise.reject(refusal));
    if (!before && (refusal.status === 401 || refusal.status === 429)) refusal.message = '';
    throw refusal;
  }
}

// signIn exchanges an access key for a session that ends by itself, so that the key is stored nowhere. A key that may
// not have a session is used as it is.
export async function signIn(key: string, stay = false): Promise<Session> {
  if (/[^!-~]/.test(key))
    throw new Refusal(401, 'The key has a space or another character that no key has: copy it again.');
  let path: string;
  try {
    const query = 'mutation ($input: CreateSignInInput!) { createSignIn(input: $input) { path } }';
    path = (await ask<{ createSignIn: { path: string } }>(key, query, { input: stay ? { stay } : {} })).createSignIn
      .path;
  } catch (refusal) {
    if ((refusal as Refusal).code !== 'FORBIDDEN') throw refusal;
    return keep(key);
  }
  return redeem(new URL(path, base).hash.slice(1), stay);
}

// forget removes a key from this browser.
export function forget(key: string): void {
  if (storedKey() === key) sessionStorage.removeItem(place);
  if (localStorage.getItem(lastingPlace) === key) localStorage.removeItem(lastingPlace);
}

// signOut ends a session, and also the one that would sign this browser in again. It returns why that failed, or ''.
export async function signOut({ key }: Session): Promise<string> {
  const keys = [...new Set([key, localStorage.getItem(lastingPlace) ?? key])];
  keys.forEach(forget);
  deleteWorkspace();
  return (await Promise.all(keys.map(end))).find(Boolean) ?? '';
}

// end ends the session of a key at the server. It returns why that failed, or ''.
export async function end(key: string): Promise<string> {
  try {
    await post('sign-out', key, {});
    return '';
  } catch (cause) {
    // An access key is no session, and a session that has ended cannot be ended.
    const { status, message } = cause as Refusal;
    return status === 409 || status === 401 ? '' : message;
  }
}
