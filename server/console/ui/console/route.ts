import { useEffect, useMemo, useState, useSyncExternalStore } from 'react';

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

// currentRoute translates the addresses of earlier releases.
function currentRoute({ page, id, params }: Route): Route {
  for (const name of ['tab', 'show']) {
    if (params.get(name) === 'machines') params.set(name, 'nodes');
  }
  if (page === 'instances' && !id && params.get('tab') === 'services') {
    params.set('tab', 'list');
    return { page: 'services', id, params };
  }
  return { page: page === 'machines' ? 'nodes' : page, id, params };
}

function parse(hash: string): Route {
  const [path = '', query] = hash.replace(/^#\/?/, '').split('?');
  const [page = '', id = ''] = path.split('/');
  return currentRoute({ page, id: decoded(id), params: new URLSearchParams(query) });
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

// useTypedParam returns the text of a field, which goes into a parameter of the page when the user pauses.
export function useTypedParam(name: string): [string, (typed: string) => void] {
  const text = useRoute().params.get(name) ?? '';
  const [draft, setDraft] = useState({ of: text, typed: text });
  if (draft.of !== text) setDraft({ of: text, typed: text });
  const typed = draft.of === text ? draft.typed : text;
  useEffect(() => {
    const timer = setTimeout(() => typed !== text && setParam(name, typed), 250);
    return () => clearTimeout(timer);
  }, [name, typed, text]);
  return [typed, (next) => setDraft({ of: text, typed: next })];
}

const pages: Record<string, string> = {
  NODE: 'nodes',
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
