import { useMemo, useSyncExternalStore } from 'react';

// Route is the part of the address after #, such as #/apps/app-1?tab=logs. It works below any path of a proxy.
export interface Route {
  page: string;
  id: string;
  params: URLSearchParams;
}

function decoded(text: string): string {
  try {
    return decodeURIComponent(text);
  } catch {
    return text;
  }
}

function parse(hash: string): Route {
  const [path = '', query] = hash.replace(/^#\/?/, '').split('?');
  const [page = '', id = ''] = path.split('/');
  return { page, id: decoded(id), params: new URLSearchParams(query) };
}

function subscribe(listener: () => void): () => void {
  addEventListener('hashchange', listener);
  return () => removeEventListener('hashchange', listener);
}

export function useRoute(): Route {
  const hash = useSyncExternalStore(subscribe, () => location.hash);
  return useMemo(() => parse(hash), [hash]);
}

function format({ page, id, params }: Route): string {
  const query = params.toString();
  return `#/${page}${id && `/${encodeURIComponent(id)}`}${query && `?${query}`}`;
}

// href returns the address of a page. It keeps the time that the pages show.
export function href(page: string, id = '', given: Record<string, string> = {}): string {
  const params = new URLSearchParams(given);
  const at = parse(location.hash).params.get('at');
  if (at) params.set('at', at);
  return format({ page, id, params });
}

// setParam changes a parameter of the page without a new entry in the history. An empty value removes it.
export function setParam(name: string, value: string): void {
  const route = parse(location.hash);
  if (value) route.params.set(name, value);
  else route.params.delete(name);
  location.replace(format(route));
}

const pages: Record<string, string> = {
  NODE: 'machines',
  INSTANCE: 'instances',
  SERVICE: 'services',
  APP: 'apps',
  PROJECT: 'projects',
};

// hrefOf returns the address of an object's page, or '' when objects of its kind have none.
export function hrefOf(kind: string, id: string, params?: Record<string, string>): string {
  return pages[kind] ? href(pages[kind], id, params) : '';
}

// kindOf tells the kind of an object by its id. Nodes have names instead.
export function kindOf(id: string): string {
  const prefix = /^(i|svc|app)-\d+$/.exec(id)?.[1];
  return { i: 'INSTANCE', svc: 'SERVICE', app: 'APP' }[prefix ?? ''] ?? 'NODE';
}
