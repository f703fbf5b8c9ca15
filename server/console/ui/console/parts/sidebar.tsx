import { LogOut, Menu, Settings2, X } from 'lucide-react';
import { type ReactNode, useRef, useState } from 'react';
import { isStaying, setStaying } from '../../session';
import { useCluster, useConsole } from '../context';
import { moment, word } from '../format';
import { href } from '../route';
import { groups, sections } from '../sections';
import { applyTheme, storedTheme, type Theme, themes } from '../theme';
import { LiveStatus } from './connection';
import { More } from './more';
import { Options, Select } from './resource';
import { SearchButton } from './search';

interface Props {
  page: string;
  onSkip: () => void;
  onSignOut: () => void;
}

// Sidebar has the search, the menu and the account. On a narrow screen it is a bar, and the menu folds.
export function Sidebar({ page, onSkip, onSignOut }: Props): ReactNode {
  const [open, setOpen] = useState(false);
  const toggle = useRef<HTMLButtonElement>(null);
  return (
    <header
      className={open ? 'open' : undefined}
      onClick={(event) => (event.target as Element).closest('a, .search-button') && setOpen(false)}
      onKeyDown={(event) => {
        if (!open || event.key !== 'Escape') return;
        setOpen(false);
        toggle.current?.focus();
      }}
    >
      <button className="skip" onClick={onSkip}>
        Skip to the content
      </button>
      <div className="masthead">
        <a className="brand" href={href('')}>
          <img src="console/icon.svg" alt="" />
          muster
        </a>
        <LiveStatus />
      </div>
      <SearchButton />
      <button ref={toggle} className="icon fold" aria-label="Menu" aria-expanded={open} onClick={() => setOpen(!open)}>
        {open ? <X /> : <Menu />}
      </button>
      <nav aria-label="Pages">
        {groups.map((group) => (
          <div key={group}>
            {group && <p>{group}</p>}
            {sections
              .filter((s) => s.under === undefined && (s.group ?? '') === group)
              .map((s) => (
                <a key={s.page} href={href(s.page)} aria-current={s.page === page ? 'page' : undefined}>
                  <s.icon />
                  {s.title}
                  {s.page === '' && <ProblemCount />}
                </a>
              ))}
          </div>
        ))}
      </nav>
      <Account onSignOut={onSignOut} />
    </header>
  );
}

function ProblemCount(): ReactNode {
  const problems = useCluster().why?.problemCount ?? 0;
  if (problems === 0) return null;
  return (
    <span className="count">
      {problems}
      <span className="unseen"> {problems === 1 ? 'problem' : 'problems'}</span>
    </span>
  );
}

function Account({ onSignOut }: { onSignOut: () => void }): ReactNode {
  const { session } = useConsole().client;
  return (
    <div className="account">
      <p>
        <bdi>{session.key ? session.name : 'No key needed'}</bdi>
        <span className="muted">
          {word(session.role)}
          {session.deployer && ` · only ${session.deployer.project}`}
          {session.nodes.length > 0 && ` · only ${session.nodes.join(', ')}`}
        </span>
      </p>
      <More label="Preferences" icon={Settings2}>
        <Select label="Colours" defaultValue={storedTheme()} onChange={(e) => applyTheme(e.target.value as Theme)}>
          <Options of={themes.map((theme) => [theme, { system: 'Auto', light: 'Light', dark: 'Dark' }[theme]])} />
        </Select>
        {session.temporary && session.until && (
          <label className="row">
            <input
              type="checkbox"
              defaultChecked={isStaying(session)}
              onChange={(e) => setStaying(session, e.target.checked)}
            />
            <span>Stay signed in</span>
            <small className="muted">Also after closing the browser, until {moment(session.until)}.</small>
          </label>
        )}
      </More>
      {session.key && (
        <button className="icon" aria-label="Sign out" title="Sign out" onClick={onSignOut}>
          <LogOut />
        </button>
      )}
    </div>
  );
}
