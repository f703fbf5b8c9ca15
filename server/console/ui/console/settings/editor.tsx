import { type ReactNode, useRef, useState } from 'react';
import { flushSync } from 'react-dom';
import { messageOf } from '../../session';
import type { Client } from '../client';
import { useConsole, useMay } from '../context';
import { MissingUnit } from '../duration';
import { counted, sentence, some } from '../format';
import { AppSettings } from '../operations';
import { planDeployment } from '../parts/deploy';
import { SearchBox } from '../parts/resource';
import { href, setParam, useRoute } from '../route';
import { type Form, SettingsCard } from './cards';
import { type Name, names, settings } from './catalog';
import { focusControl, ReadOnly } from './controls';
import { type Edits, flatten, makeDrafts, type Stored } from './draft';
import { type Group, groups, groupsOfNewApp, namesIn } from './groups';
import { buildRequest, Invalid } from './input';
import { rebaseEdits } from './merge';

// Edits outlast a visit to another page, but not the session. They can have secrets, so they are only in memory.
const unsent = new WeakMap<Client, Record<string, Edits>>();

function useEdits(id: string): [Edits, (edits: Edits) => void] {
  const { client } = useConsole();
  const [edits, setEdits] = useState(unsent.get(client)?.[id] ?? {});
  const store = (next: Edits): void => {
    unsent.set(client, { ...unsent.get(client), [id]: next });
    setEdits(next);
  };
  return [edits, store];
}

// findInvalid returns the setting that an error is about. The server begins its message with the field.
function findInvalid(cause: unknown): { name?: Name; text: string } {
  if (cause instanceof Invalid)
    return { name: cause.setting, text: `${settings[cause.setting].label}: ${cause.message}` };
  const message =
    cause instanceof MissingUnit ? `${cause.path.slice(1).join('.')}: ${cause.message}` : messageOf(cause);
  const [, field, part, reason] = /^(?:runtime\.)?(\w+)(\S*): (.*)/s.exec(message) ?? [];
  const name = names.find(
    (known) => known === ({ env: 'variables', publish: 'ports', project: 'name' }[field ?? ''] ?? field),
  );
  if (!name) return { text: messageOf(cause) };
  const cell = settings[name].fields?.[part!.split('.').at(-1)!];
  return { name, text: `${settings[name].label}${cell ? `, ${cell.label}` : ''}: ${reason}` };
}

function findCards(search: string): [string, Name[]][] {
  const words = search.toLowerCase().split(' ');
  const describe = (name: Name): string =>
    [name, settings[name].label, ...Object.values(settings[name].fields ?? {}).map((f) => f.label)].join(' ');
  return Object.values(groups)
    .flatMap((group) => Object.entries(group.cards))
    .filter(([title, all]) =>
      all.some((name) => words.every((w) => `${title} ${describe(name)}`.toLowerCase().includes(w))),
    );
}

interface MenuProps {
  all: Record<string, Group>;
  chosen?: string;
  edits: Edits;
  choose: (group: string) => void;
}

function Menu({ all, chosen, edits, choose }: MenuProps): ReactNode {
  const { page, id } = useRoute();
  return (
    <nav aria-label="Groups of settings">
      {Object.entries(all).map(([key, group]) => (
        <a
          key={key}
          href={href(page, id, { tab: 'settings', group: key })}
          aria-current={key === chosen}
          data-edited={namesIn(group).some((name) => edits[name]) ? '' : undefined}
          onClick={(event) => {
            event.preventDefault();
            choose(key);
          }}
        >
          <group.icon />
          {group.title}
        </a>
      ))}
    </nav>
  );
}

// useGroup returns the key of the group that is shown. A choice is drawn at once, before the address follows.
function useGroup(all: Record<string, Group>): [string, (key: string) => void] {
  const asked = useRoute().params.get('group');
  const [chosen, setChosen] = useState(asked);
  const [lastAsked, setLastAsked] = useState(asked);
  if (asked !== lastAsked) {
    setLastAsked(asked);
    setChosen(asked);
  }
  const keys = Object.keys(all);
  const choose = (key: string): void => {
    flushSync(() => setChosen(key));
    setParam('group', key);
  };
  return [keys.find((key) => key === chosen) ?? keys[0]!, choose];
}

interface BarProps {
  edited: Name[];
  isNew: boolean;
  error?: string;
  progress: string;
  discard: () => void;
}

function Bar({ edited, isNew, error, progress, discard }: BarProps): ReactNode {
  const pending = edited.length > 0;
  const summary = `${counted(edited.length, 'change')}: ${some(edited.map((name) => settings[name].label))}`;
  return (
    <div className={pending || isNew ? 'row settings-bar pending' : 'row settings-bar'}>
      {error && (
        <p className="error" role="alert">
          <bdi>{sentence(error)}</bdi>
        </p>
      )}
      <span className="muted" role="status">
        {sentence(progress) || (pending && !isNew ? summary : isNew ? 'Nothing is deployed yet.' : 'No changes')}
      </span>
      {pending && (
        <button type="button" onClick={discard}>
          Discard
        </button>
      )}
      <button className={pending || isNew ? 'primary' : undefined} aria-disabled={progress !== ''}>
        Show the plan
      </button>
    </div>
  );
}

interface Props {
  app?: { id: string; path: string; stored: Stored }; // undefined for a new app
  note?: ReactNode; // above the settings, and in the plan
}

// SettingsEditor shows all settings of an app, and deploys the changed ones after their plan.
export function SettingsEditor({ app, note }: Props): ReactNode {
  const { client, show } = useConsole();
  const may = useMay('OPERATOR', true);
  const all = app ? groups : groupsOfNewApp;
  const [group, setGroup] = useGroup(all);
  const [typed, setTyped] = useEdits(app?.id ?? '');
  const [search, setSearch] = useState('');
  const [error, setError] = useState<{ name?: Name; text: string }>();
  const [progress, setProgress] = useState('');
  const revision = useRef(0);
  const stored = makeDrafts(app?.stored);
  const edits = rebaseEdits(typed, stored);
  const change = (next: Edits): void => {
    revision.current++;
    setError(undefined);
    setTyped(next);
  };
  const choose = (key: string): void => {
    setSearch('');
    setGroup(key);
  };
  const form: Form = {
    stored,
    edits,
    effective: flatten(app?.stored.effective),
    invalid: error?.name,
    setEdit: (name, edit) => change({ ...edits, [name]: edit }),
  };
  const plan = async (element: HTMLElement): Promise<void> => {
    const planned = revision.current;
    const report = (text: string): void => {
      if (!element.isConnected || revision.current !== planned)
        throw new Error('The form has changed meanwhile. Show the plan again.');
      setProgress(text);
    };
    setError(undefined);
    report('Planning…');
    try {
      const now = app && ((await client.run(AppSettings, { id: app.id })).appSettings ?? app.stored);
      const path = app?.path ?? ((edits.name?.to as string | undefined) ?? '').trim();
      const request = await buildRequest(client, path, rebaseEdits(edits, makeDrafts(now)), now);
      const dialog = await planDeployment(client, { ...request, note, onDeployed: () => change({}) }, report);
      report('');
      show(dialog);
    } catch (cause) {
      const found = findInvalid(cause);
      const holder = [group, ...Object.keys(all)].find((key) => namesIn(all[key]!).includes(found.name!));
      setError(found);
      setProgress('');
      if (!holder || !element.isConnected) return;
      choose(holder);
      focusControl(found.name!);
    }
  };
  const cards = search ? findCards(search) : Object.entries(all[group]!.cards);
  return (
    <div className="settings">
      <div className="settings-menu">
        <SearchBox label="Find a setting" value={search} onChange={setSearch} />
        <Menu all={all} chosen={search ? undefined : group} edits={edits} choose={choose} />
      </div>
      <form
        onSubmit={(event) => {
          event.preventDefault();
          if (may && !progress) void plan(event.currentTarget);
        }}
      >
        {may && note}
        <ReadOnly value={!may}>
          {cards.map(([title, inCard]) => (
            <SettingsCard key={title} form={form} title={title} names={inCard} />
          ))}
        </ReadOnly>
        {cards.length === 0 && <p className="empty">No setting matches.</p>}
        {may && (
          <Bar
            edited={Object.keys(edits) as Name[]}
            isNew={!app}
            error={error?.text}
            progress={progress}
            discard={() => change({})}
          />
        )}
      </form>
    </div>
  );
}
