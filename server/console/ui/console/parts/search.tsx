import { Search } from 'lucide-react';
import { type KeyboardEvent as KeyEvent, type ReactNode, useEffect, useMemo, useState } from 'react';
import { Dialog, Modal, ModalOverlay } from 'react-aria-components';
import type { Cluster } from '../cluster';
import { useConsole, useMay } from '../context';
import { LaunchDialog } from '../dialogs/launch';
import { RegisterDialog } from '../dialogs/service';
import { type Labels, parseSearch, useSelected } from '../labels';
import { type Kind, type Line, projectOf } from '../line';
import { LaunchInstance, RegisterService, SearchNames, type SearchNamesQuery } from '../operations';
import { JoinDialog } from '../pages/nodes';
import { useOriginals } from '../project/originals';
import { type Loaded, useQuery } from '../query';
import { href } from '../route';
import { sections } from '../sections';
import { pathOf } from './resource';
import { State } from './state';

interface Target {
  noun: string;
  page: string;
  name: string;
  id?: string;
  text?: string; // what is searched besides name and noun, in lower case
  line?: Line;
  params?: Record<string, string>;
  dialog?: ReactNode; // it opens in place of the page
}

const mostResults = 30;

// SearchButton opens the search, as Ctrl-K does. The search lies above an open dialog, which keeps its input.
export function SearchButton(): ReactNode {
  const [open, setOpen] = useState(false);
  useEffect(() => {
    const toggle = (event: KeyboardEvent): void => {
      if (!(event.ctrlKey || event.metaKey) || event.shiftKey || event.key.toLowerCase() !== 'k') return;
      event.preventDefault();
      setOpen((was) => !was);
    };
    addEventListener('keydown', toggle, true);
    return () => removeEventListener('keydown', toggle, true);
  }, []);
  return (
    <>
      <button className="search-button" aria-keyshortcuts="Control+K Meta+K" onClick={() => setOpen(true)}>
        <Search />
        <span>Search…</span>
        <kbd aria-hidden>{navigator.userAgent.includes('Mac') ? '⌘ K' : 'Ctrl K'}</kbd>
      </button>
      <ModalOverlay className="overlay" isOpen={open} isDismissable onOpenChange={setOpen}>
        <Modal className="modal search">
          <Dialog aria-label="Search">
            <Finder onDone={() => setOpen(false)} />
          </Dialog>
        </Modal>
      </ModalOverlay>
    </>
  );
}

function listTargets(cluster: Cluster, originals: Map<string, string>, names?: SearchNamesQuery): Target[] {
  // Replicas in different projects may have the same name.
  const nameOf = (line: Line): string => {
    const app = line.kind === 'INSTANCE' && cluster.lines.APP.get(line.appId);
    return app ? pathOf({ project: projectOf(app), name: line.name }) : line.name;
  };
  const ofLines = (kind: Kind, noun: string, page: string): Target[] =>
    cluster.all(kind).map((line) => ({ noun, page, name: nameOf(line), id: line.id, text: line.text, line }));
  const ofList = (noun: string, page: string, list?: { nodes: { name: string }[] } | null): Target[] =>
    list?.nodes.map(({ name }) => ({ noun, page, name })) ?? [];
  const projects = [...new Set(cluster.all('APP').map(projectOf))];
  return [
    ...sections
      .filter((s) => !s.unlisted)
      .map((s) => ({ noun: 'Page', page: s.page, name: s.title, text: s.keywords })),
    {
      noun: 'Page',
      page: 'services',
      params: { tab: 'feed' },
      name: 'Discovery feed',
      text: 'dns entries registrations',
    },
    ...projects.map((name) => ({ noun: originals.has(name) ? 'Copy' : 'Project', page: 'projects', name, id: name })),
    ...ofLines('APP', 'App', 'apps'),
    ...ofLines('NODE', 'Node', 'nodes'),
    ...ofList('Domain', 'hosts', names?.hosts),
    ...ofList('Volume', 'data', names?.volumes),
    ...ofList('Image', 'images', names?.images),
    ...ofList('Job', 'jobs', names?.jobs),
    ...ofList('Secret', 'secrets', names?.secrets),
    ...ofLines('INSTANCE', 'Instance', 'instances'),
    ...ofLines('SERVICE', 'Service', 'services').filter((target) => !target.line?.appId),
  ];
}

const launch = { noun: 'Action', page: 'instances', name: 'Launch an instance', text: 'new create persistent' };
const register = {
  noun: 'Action',
  page: 'services',
  name: 'Register a service',
  text: 'new add external check monitor',
};
const join = { noun: 'Action', page: 'nodes', name: 'Add a node', text: 'new join machine' };

// useActions returns the dialogs that the session may use.
function useActions(): Target[] {
  const { at } = useConsole();
  const actions = [
    useMay('OPERATOR', false, LaunchInstance.text) && { ...launch, dialog: <LaunchDialog /> },
    useMay('OPERATOR', false, RegisterService.text) && { ...register, dialog: <RegisterDialog /> },
    useMay('ADMIN') && { ...join, dialog: <JoinDialog /> },
  ];
  return at ? [] : actions.filter((action) => action !== false);
}

// findTargets returns those that have all words: first with that very name, then with the words in the name.
function findTargets(targets: Target[], words: string[]): Target[] {
  const ranks: [Target[], Target[], Target[]] = [[], [], []];
  for (const target of targets) {
    const name = target.name.toLowerCase();
    const text = `${name} ${target.noun.toLowerCase()} ${target.text ?? ''}`;
    if (`/${name}`.endsWith(`/${words.join(' ')}`)) ranks[0].push(target);
    else if (words.every((w) => name.includes(w))) ranks[1].push(target);
    else if (words.every((w) => text.includes(w))) ranks[2].push(target);
  }
  return ranks.flat().slice(0, mostResults);
}

// useMatcher returns whether a line has the labels of a selector, or undefined while the server has not answered.
function useMatcher(selector?: Labels): ((line: Line) => boolean) | undefined {
  const nodes = useSelected('NODE', selector);
  const instances = useSelected('INSTANCE', selector);
  const services = useSelected('SERVICE', selector);
  return useMemo(() => {
    const selected: Record<string, Loaded<Set<string>>> = { NODE: nodes, INSTANCE: instances, SERVICE: services };
    if (Object.values(selected).some(({ data, error }) => !data && !error)) return undefined;
    return ({ kind, id }) => selected[kind]?.data?.has(id) ?? false;
  }, [nodes, instances, services]);
}

function Finder({ onDone }: { onDone: () => void }): ReactNode {
  const { cluster, show } = useConsole(); // without updates, which would move the results under the user's hand
  const names = useQuery(SearchNames, {}).data;
  const [originals] = useState(useOriginals());
  const [actions] = useState(useActions());
  const targets = useMemo(
    () => [...listTargets(cluster, originals, names), ...actions],
    [actions, cluster, originals, names],
  );
  const [typed, setTyped] = useState('');
  const [chosen, setChosen] = useState(0);
  const { words, selector } = useMemo(() => parseSearch(typed), [typed]);
  const matches = useMatcher(selector);
  const found = useMemo(
    () => findTargets(selector ? targets.filter(({ line }) => line && matches?.(line)) : targets, words),
    [targets, words, selector, matches],
  );
  useEffect(() => {
    document.getElementById(`found-${chosen}`)?.scrollIntoView({ block: 'nearest' });
  }, [chosen]);
  const visit = (target: Target): void => {
    onDone();
    if (target.dialog) show(target.dialog);
    else location.assign(href(target.page, target.id, target.params));
  };
  const handleKey = (event: KeyEvent): void => {
    const step = { ArrowDown: 1, ArrowUp: -1 }[event.key];
    if (step === undefined || !found[chosen] || event.nativeEvent.isComposing) return;
    event.preventDefault();
    setChosen((chosen + step + found.length) % found.length);
  };
  return (
    <>
      <form
        className="search-field"
        onSubmit={(event) => {
          event.preventDefault();
          if (found[chosen]) visit(found[chosen]);
        }}
      >
        <Search />
        <input
          autoFocus
          role="combobox"
          aria-label="Search the cluster"
          aria-controls="found"
          aria-expanded={found.length > 0}
          aria-activedescendant={found[chosen] && `found-${chosen}`}
          placeholder="Search services, apps, nodes, actions, team=shop…"
          autoComplete="off"
          spellCheck={false}
          value={typed}
          onKeyDown={handleKey}
          onChange={(event) => {
            setTyped(event.target.value);
            setChosen(0);
          }}
        />
        <kbd aria-hidden>Esc</kbd>
      </form>
      <div id="found" role="listbox" aria-label="Results" hidden={found.length === 0}>
        {found.map((target, k) => {
          const Icon = sections.find((s) => s.page === target.page)?.icon ?? Search;
          return (
            <div
              key={k}
              id={`found-${k}`}
              role="option"
              aria-selected={k === chosen}
              onPointerMove={() => setChosen(k)}
              onClick={() => visit(target)}
            >
              <Icon />
              <bdi>{target.name}</bdi>
              {target.line && <State of={target.line} />}
              <span className="muted">
                {target.noun}
                {target.line?.kind === 'SERVICE' && ` ${target.line.address}`}
              </span>
            </div>
          );
        })}
      </div>
      <p className="muted" role="status">
        {found.length === 0 && (selector && !matches ? 'Searching…' : 'Nothing matches.')}
      </p>
    </>
  );
}
