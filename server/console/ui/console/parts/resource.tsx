import { History, type LucideIcon } from 'lucide-react';
import { type ComponentProps, type ReactNode, useState } from 'react';
import { useCluster, useConsole } from '../context';
import type { Severity } from '../operations';
import { href } from '../route';
import { Emblem, Empty } from './card';
import { Field } from './dialog';
import { Page } from './page';
import { Name } from './state';

// What the change log lacks is read again at this interval, in milliseconds.
export const pollEvery = 2000;

// pathOf returns [PROJECT/]NAME.
export const pathOf = ({ project, name }: { project: string; name: string }): string =>
  project === 'main' ? name : `${project}/${name}`;

// appPathsOf returns the paths of the apps that mount a volume.
export const appPathsOf = (volume?: { usedByApps: { nodes: { project: string; name: string }[] } } | null): string[] =>
  volume?.usedByApps.nodes.map(pathOf) ?? [];

// splitPath returns the parts of [PROJECT/]NAME.
export function splitPath(path: string): { project?: string; name: string } {
  const slash = path.indexOf('/');
  return slash < 0 ? { name: path } : { project: path.slice(0, slash), name: path.slice(slash + 1) };
}

// brief drops the zeros at the end of a duration of the API: 1h0m0s becomes 1h.
export const brief = (duration: string): string => duration.replace(/m0s$/, 'm').replace(/h0m$/, 'h');

// PresentOnly replaces a page that the server cannot answer for the past.
export function PresentOnly({ title, children }: { title: string; children: ReactNode }): ReactNode {
  if (!useConsole().at) return children;
  return (
    <Page title={title}>
      <Empty icon={History} title={`${title} are shown only for the present`}>
        Return to the present to see them.
      </Empty>
    </Page>
  );
}

export interface Total {
  label: string;
  value: ReactNode;
  icon: LucideIcon;
  severity?: Severity | false;
}

// Totals is the row of figures above a list, or at the top of a page.
export function Totals({ of, look = '' }: { of: Total[]; look?: string }): ReactNode {
  return (
    <dl className={`res-totals ${look}`}>
      {of.map((total) => (
        <div key={total.label} className="card" data-severity={total.severity || undefined}>
          <dt>
            <total.icon />
            {total.label}
          </dt>
          <dd>{total.value}</dd>
        </div>
      ))}
    </dl>
  );
}

// Subject is the first cell of a row: an icon, a name, and a note below it.
export function Subject({ icon, name, note }: { icon: LucideIcon; name: ReactNode; note?: ReactNode }): ReactNode {
  return (
    <div className="res-subject">
      <Emblem icon={icon} />
      <div>
        <bdi className="name">{name}</bdi>
        <Note>{note}</Note>
      </div>
    </div>
  );
}

export function Note({ children }: { children?: ReactNode }): ReactNode {
  return (
    Boolean(children) && (
      <div className="res-note">
        <bdi>{children}</bdi>
      </div>
    )
  );
}

export const None = ({ text = 'None' }: { text?: string }): ReactNode => <span className="muted">{text}</span>;

export const Buttons = ({ children }: { children: ReactNode }): ReactNode => (
  <div className="res-buttons">{children}</div>
);

// AppLinks links to the first few of some apps, given as [PROJECT/]NAME, and jobs, given as job:[PROJECT/]NAME.
export function AppLinks({ names }: { names: string[] }): ReactNode {
  if (names.length === 0) return <None text="Nothing" />;
  return (
    <div className="res-list">
      {names.slice(0, 4).map((name) =>
        name.startsWith('job:') ? (
          <a key={name} href={href('jobs', name.slice(4))}>
            Job {name.slice(4)}
          </a>
        ) : (
          <AppOrService key={name} name={name} />
        ),
      )}
      {names.length > 4 && <None text={`and ${names.length - 4} more`} />}
    </div>
  );
}

// useAppOptions returns the apps of a project, or all apps, as the options of a choice.
export function useAppOptions(project?: string): Record<string, string> {
  const names = useCluster()
    .all('APP')
    .map((app) => app.name)
    .filter((name) => !project || project === (splitPath(name).project ?? 'main'));
  return Object.fromEntries(names.sort().map((name) => [name, name]));
}

const pageSize = 50;

export interface Filtered<Row> {
  box: ReactNode; // only for a long list, or with a placeholder
  table: { label: string; rows: Row[]; more?: () => void; empty?: string };
}

// useFilter returns a search box for some rows, and the properties of the table that shows the matches.
export function useFilter<Row>(
  label: string,
  all: Row[],
  text: (row: Row) => string,
  placeholder?: string,
): Filtered<Row> {
  const [typed, setTyped] = useState('');
  const [shown, setShown] = useState(pageSize);
  const words = typed.toLowerCase().split(' ').filter(Boolean);
  const found = all.filter((row) => words.every((word) => text(row).toLowerCase().includes(word)));
  return {
    box: (all.length > 10 || typed || placeholder) && (
      <SearchBox label={`Filter ${label}`} placeholder={placeholder ?? 'Filter'} value={typed} onChange={setTyped} />
    ),
    table: {
      label,
      rows: found.slice(0, shown),
      more: found.length > shown ? () => setShown(shown + pageSize) : undefined,
      ...(all.length > 0 && { empty: 'Nothing matches the filter.' }),
    },
  };
}

interface SearchProps {
  label: string;
  placeholder?: string; // default: the label
  value: string;
  onChange: (text: string) => void;
}

export function SearchBox({ label, onChange, ...input }: SearchProps): ReactNode {
  return (
    <input type="search" aria-label={label} placeholder={label} {...input} onChange={(e) => onChange(e.target.value)} />
  );
}

type Labelled<Tag extends 'input' | 'select'> = ComponentProps<Tag> & { label: string; hint?: string };

export function Input({ label, hint, ...input }: Labelled<'input'>): ReactNode {
  const complete = input.type === 'password' ? 'new-password' : 'off'; // else a browser fills in the access key
  return (
    <Field label={label} hint={hint}>
      <input spellCheck={false} autoComplete={complete} {...input} />
    </Field>
  );
}

export const Select = ({ label, hint, ...select }: Labelled<'select'>): ReactNode => (
  <Field label={label} hint={hint}>
    <select {...select} />
  </Field>
);

type Option = string | [value: string | number, text: string];

export function Options({ of }: { of: Option[] }): ReactNode {
  return of.map((option) => {
    const [value, text] = typeof option === 'string' ? [option, option] : option;
    return (
      <option key={value} value={value}>
        {text}
      </option>
    );
  });
}

export function Check({ label, ...input }: Labelled<'input'>): ReactNode {
  return (
    <label className="res-check">
      <input type="checkbox" {...input} />
      <span>{label}</span>
    </label>
  );
}

export function Advanced({ open, children }: { open?: boolean; children: ReactNode }): ReactNode {
  return (
    <details className="res-advanced" open={open}>
      <summary>More settings</summary>
      {children}
    </details>
  );
}

// download has the browser save a text as a file.
export function download(name: string, text: string): void {
  const link = Object.assign(document.createElement('a'), {
    download: name,
    href: URL.createObjectURL(new Blob([text])),
  });
  link.click();
  setTimeout(() => URL.revokeObjectURL(link.href), 60_000);
}

function AppOrService({ name }: { name: string }): ReactNode {
  const cluster = useCluster();
  if (cluster.lines.SERVICE.get(name)) return <NameOf kind="SERVICE" id={name} />;
  return <Name kind="APP" id={cluster.all('APP').find((app) => app.name === name)?.id ?? ''} name={name} />;
}

// NameOf links to an object by its name, or by its id if it is gone.
export function NameOf({ kind, id }: { kind: 'INSTANCE' | 'SERVICE'; id: string }): ReactNode {
  return <Name kind={kind} id={id} name={useCluster().lines[kind].get(id)?.name} />;
}
