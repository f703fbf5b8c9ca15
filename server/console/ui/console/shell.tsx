import { type ReactNode, useCallback, useEffect, useMemo, useRef, useState } from 'react';
import type { Entry } from '../gate';
import { Client } from './client';
import { Cluster } from './cluster';
import { type Console, ConsoleContext, useCluster } from './context';
import type { Risk } from './mutation';
import { Banners } from './parts/connection';
import { Page } from './parts/page';
import { useConsent } from './parts/risks';
import { Sidebar } from './parts/sidebar';
import { Toast, type Message } from './parts/toast';
import { Originals } from './project/originals';
import { useRoute } from './route';
import { sections } from './sections';

// useConnection returns a client and the present state, which last as long as the session.
function useConnection(
  { session, onEnd }: Entry,
  accepts: (risks: Risk[]) => Promise<boolean>,
): { client: Client; present: Cluster } {
  const [connection] = useState(() => {
    const client = new Client(session, (reason) => onEnd(session, reason), accepts);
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
  const { dialog: risks, accepts, decline } = useConsent();
  const { client, present } = useConnection(entry, accepts);
  const route = useRoute();
  const section = sections.find((s) => s.page === route.page);
  const given = route.params.get('at') ?? '';
  const at = Number.isNaN(Date.parse(given)) ? undefined : new Date(given).toISOString();
  const cluster = useMemo(() => (at ? new Cluster(client, at) : present), [client, present, at]);
  useEffect(() => (cluster.at ? cluster.start() : undefined), [cluster]);

  const [dialog, show] = useState<ReactNode>(null);
  const [message, setMessage] = useState<Message | null>(null);
  const closeToast = useCallback(() => setMessage(null), []); // another function would restart its timer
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
    decline();
    main.current?.focus({ preventScroll: true });
    scrollTo(0, 0);
  }, [place, decline]);

  return (
    <ConsoleContext value={value}>
      <Originals>
        <div className="shell">
          <Sidebar
            page={section?.under ?? route.page}
            onSkip={() => main.current?.focus()}
            onSignOut={entry.onSignOut}
          />
          <main ref={main} tabIndex={-1}>
            <Banners />
            <Ready key={at}>{section?.render(route) ?? <Page title="There is no such page" />}</Ready>
            <Toast message={message} onClose={closeToast} />
          </main>
        </div>
        {dialog}
        {risks}
      </Originals>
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
