import { type ReactNode, useEffect, useMemo, useRef, useState } from 'react';
import type { Entry } from '../gate';
import { Client } from './client';
import { Cluster } from './cluster';
import { type Console, ConsoleContext, useCluster, useConsole, useMay } from './context';
import { Banners, LiveStatus } from './parts/connection';
import { Page } from './parts/page';
import { Toast, type Message } from './parts/toast';
import { href, useRoute } from './route';
import { sections } from './sections';
import { applyTheme, storedTheme, type Theme, themes } from './theme';

// useConnection returns a client and the present state, which last as long as the session.
function useConnection({ session, onEnd }: Entry): { client: Client; present: Cluster } {
  const [connection] = useState(() => {
    const client = new Client(session, (reason) => onEnd(session, reason));
    return { client, present: new Cluster(client) };
  });
  useEffect(() => {
    const stop = connection.present.start();
    return () => {
      stop();
      connection.client.close();
    };
  }, [connection]);
  return connection;
}

// Shell is the frame around all pages.
export function Shell(entry: Entry): ReactNode {
  const { client, present } = useConnection(entry);
  const route = useRoute();
  const section = sections.find((s) => s.page === route.page);
  const given = route.params.get('at') ?? '';
  const at = Number.isNaN(Date.parse(given)) ? undefined : new Date(given).toISOString();
  const cluster = useMemo(() => (at ? new Cluster(client, at) : present), [client, present, at]);
  useEffect(() => (cluster.at ? cluster.start() : undefined), [cluster]);

  const [dialog, show] = useState<ReactNode>(null);
  const [message, setMessage] = useState<Message | null>(null);
  const value = useMemo<Console>(
    () => ({ client, cluster, present, at, show, say: (text, failed) => setMessage({ text, failed }) }),
    [client, cluster, present, at],
  );

  // On another page, keyboard and screen reader begin at its top.
  const main = useRef<HTMLElement>(null);
  const place = `${route.page}/${route.id}`;
  const before = useRef(place);
  useEffect(() => {
    if (before.current === place) return;
    before.current = place;
    show(null);
    main.current?.focus({ preventScroll: true });
    scrollTo(0, 0);
  }, [place]);

  return (
    <ConsoleContext value={value}>
      <div className="shell">
        <header>
          <button className="skip" onClick={() => main.current?.focus()}>
            Skip to the content
          </button>
          <a className="brand" href={href('')}>
            muster
          </a>
          <Navigation page={section?.under ?? route.page} />
          <Account {...entry} />
        </header>
        <main ref={main} tabIndex={-1}>
          <Banners />
          <Ready key={at}>{section?.render(route) ?? <Page title="There is no such page" />}</Ready>
          <Toast message={message} onClose={() => setMessage(null)} />
        </main>
      </div>
      {dialog}
    </ConsoleContext>
  );
}

// Ready holds the page back until the state has arrived, so that it never shows an empty cluster by mistake.
function Ready({ children }: { children: ReactNode }): ReactNode {
  const cluster = useCluster();
  if (cluster.why) return children;
  return (
    <Page title={cluster.error ? 'This cannot be shown' : 'Loading…'}>
      {cluster.error && <p className="error">{cluster.error}</p>}
    </Page>
  );
}

function Navigation({ page }: { page: string }): ReactNode {
  const problems = useCluster().why?.problemCount ?? 0;
  return (
    <nav aria-label="Pages">
      {sections
        .filter((s) => s.under === undefined)
        .map(({ page: name, title }) => (
          <a key={name} href={href(name)} aria-current={name === page ? 'page' : undefined}>
            {title}
            {name === '' && problems > 0 && (
              <span className="count">
                {problems}
                <span className="unseen"> {problems === 1 ? 'problem' : 'problems'}</span>
              </span>
            )}
          </a>
        ))}
    </nav>
  );
}

function Account({ onSignOut }: Entry): ReactNode {
  const { session } = useConsole().client;
  const operates = useMay('OPERATOR');
  return (
    <div className="account">
      <LiveStatus />
      {session.key && (
        <p>
          <bdi>{session.name}</bdi> · {session.role}
          {!operates && <span className="muted"> · An OPERATOR or ADMIN can change things.</span>}
          {session.nodes.length > 0 && <span className="muted"> · Only {session.nodes.join(', ')}</span>}
        </p>
      )}
      <div className="row">
        <select aria-label="Colours" defaultValue={storedTheme()} onChange={(e) => applyTheme(e.target.value as Theme)}>
          {themes.map((theme) => (
            <option key={theme} value={theme}>
              {{ system: 'Auto', light: 'Light', dark: 'Dark' }[theme]}
            </option>
          ))}
        </select>
        {session.key && <button onClick={onSignOut}>Sign out</button>}
      </div>
    </div>
  );
}
