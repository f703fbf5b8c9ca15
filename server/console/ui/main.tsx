import { api, headersOf, reasonOf, type Session, socketOf } from './session';
import { Fragment, type ReactNode, useEffect, useMemo, useSyncExternalStore } from 'react';
import { createRoot } from 'react-dom/client';
import { GraphiQL } from 'graphiql';
import { DocExplorerStore } from '@graphiql/plugin-doc-explorer';
import { HistoryStore } from '@graphiql/plugin-history';
import { createTransport, type Transport } from '@graphiql/toolkit';
import { type Client, createClient } from 'graphql-ws';
import './main.css';
import { Answer, Answers } from './answers';
import { docsPlugin } from './docs';
import { EditorCursor, EditorFocus } from './editor_focus';
import { EditorOptions } from './editor_options';
import { EventList } from './events';
import { type Entry, Gate } from './gate';
import { HealthList } from './health';
import { forbidden } from './health_stream';
import { historyPlugin } from './history';
import { Subscriptions } from './subscriptions';
import { openWorkspace } from './workspace';
import look from './tabs/look.graphql';
import launch from './tabs/launch.graphql';
import register from './tabs/register.graphql';
import report from './tabs/report.graphql';
import find from './tabs/find.graphql';
import external from './tabs/external.graphql';
import deploy from './tabs/deploy.graphql';
import deployVariables from './tabs/deploy.json';
import watch from './tabs/watch.graphql';
import history from './tabs/history.graphql';

// Monaco asks for a worker by label; each is a file beside the page, so the content security policy needs no exception
// for scripts.
const workers: Record<string, string> = { json: 'json.js', graphql: 'graphql.js' };
Object.assign(globalThis, {
  MonacoEnvironment: {
    getWorker: (_id: string, label: string) =>
      new Worker(new URL(workers[label] ?? 'editor.js', document.baseURI), { type: 'module' }),
  },
});

const noSocket =
  `The WebSocket to ${api.href.replace('http', 'ws')} could not be opened. If queries work, configure the proxy in ` +
  'front of the server to forward the headers Upgrade, Connection and Host (with its port).';

const lostSocket = 'The connection to the server was lost. Run the subscription again when the server is back.';

// explained wraps a client so that a failed handshake has a message. Browsers report it as an event without details.
function explained(client: Client): Client {
  let message = noSocket;
  client.on('opened', () => (message = lostSocket)); // the proxy, if there is one, forwards upgrades
  return {
    ...client,
    subscribe: (payload, sink) =>
      client.subscribe(payload, {
        ...sink,
        error: (cause) => sink.error(cause instanceof Event && !('code' in cause) ? [{ message }] : cause),
      }),
  };
}

interface Connection {
  transport: Transport;
  subscriptions: Subscriptions;
  answers: Answers;
  close: () => void;
}

// connect makes the API's client for a session; ended is told when it is over, and why.
function connect(session: Session, ended: Entry['onEnd']): Connection {
  const headers = headersOf(session.key);
  const wsClient = createClient({
    url: () => socketOf('graphql', session.key),
    lazy: true,
    connectionParams: headers,
    shouldRetry: (event) => event instanceof CloseEvent && event.code !== forbidden,
    on: {
      closed: (event) => {
        if (event instanceof CloseEvent && event.code === forbidden) ended(session, event.reason);
      },
    },
  });
  const subscriptions = new Subscriptions(explained(wsClient));
  const http = createTransport({
    url: api.href,
    headers,
    supportedMethods: ['POST'], // otherwise GraphiQL asks the server with OPTIONS
    enableIncrementalDelivery: false,
    subscriptionClient: subscriptions.editorClient(),
    fetch: async (url, init) => {
      const response = await fetch(url, { ...init, credentials: 'omit', redirect: 'error' });
      if (response.status === 401) ended(session, await reasonOf(response.clone()));
      return response;
    },
  });
  const answers = new Answers();
  // The request is sent without its signal, because the end of a connection would not undo a mutation.
  const send: Transport['send'] = ({ signal, ...request }) => {
    const isOfUser = signal !== undefined; // GraphiQL asks for the schema without one
    if (!isOfUser) return http.send(request);
    subscriptions.discard(); // the result replaces the list
    const response = http.send(request);
    if (response instanceof Promise) void answers.follow(request.operationName, response, signal);
    else answers.set({ stage: 'cleared' });
    return response;
  };
  const transport = { url: http.url, method: http.method, supportedMethods: http.supportedMethods, send };
  return { transport, subscriptions, answers, close: () => void wsClient.dispose() };
}

const serverPort = api.port || (api.protocol === 'https:' ? '443' : '80');

const tabs = [
  { query: look },
  { query: watch },
  { query: launch },
  { query: register },
  { query: report },
  { query: find },
  { query: external.replace('port: 9000', `port: ${serverPort}`) },
  { query: deploy, variables: JSON.stringify(deployVariables, null, 2) },
  { query: history },
];

const plugins = [historyPlugin];

// The console shows this page in a frame, and may hand it an operation.
const framed = parent !== window;
const handed = (frameElement as HTMLElement | null)?.dataset ?? {};

const dark = matchMedia('(prefers-color-scheme: dark)');
const consoleRoot = frameElement?.ownerDocument.documentElement;

// consoleTheme returns the colours of the console around this page.
function consoleTheme(): 'light' | 'dark' | undefined {
  const chosen = consoleRoot?.dataset.theme;
  if (chosen === undefined || chosen === 'light' || chosen === 'dark') return chosen;
  return dark.matches ? 'dark' : 'light';
}

function onTheme(changed: () => void): () => void {
  const observer = new MutationObserver(changed);
  if (consoleRoot) observer.observe(consoleRoot, { attributeFilter: ['data-theme'] });
  dark.addEventListener('change', changed);
  return () => {
    observer.disconnect();
    dark.removeEventListener('change', changed);
  };
}

function Identity({ session, onSignOut }: Entry): ReactNode {
  if (!session.key) return null;
  return (
    <span className="muster-identity">
      <span title={session.until ? `until ${session.until.slice(0, 19)}Z` : undefined}>
        <b>{session.name}</b> · {session.role}
      </span>
      <button type="button" onClick={onSignOut}>
        Sign out
      </button>
    </span>
  );
}

// Brand takes the place of GraphiQL's logo in the top bar.
function Brand(entry: Entry): ReactNode {
  if (framed) return null;
  return (
    <>
      <h1 className="muster-logo">muster</h1>
      <Identity {...entry} />
    </>
  );
}

// Editor is GraphiQL for a session. Its editor of headers is left out: a key that was typed there would stay in the
// browser.
function Editor(entry: Entry): ReactNode {
  const { session, onEnd } = entry;
  const connection = useMemo(() => connect(session, onEnd), [session, onEnd]);
  useEffect(() => connection.close, [connection]);
  const storage = useMemo(() => openWorkspace(session.keyId), [session]);
  const theme = useSyncExternalStore(onTheme, consoleTheme);
  return (
    <GraphiQL
      transport={connection.transport}
      brand={<Brand {...entry} />}
      defaultTabs={handed.query ? [{ query: handed.query, variables: handed.variables }, ...tabs] : tabs}
      defaultQuery={look}
      initialQuery={handed.query}
      initialVariables={handed.variables}
      plugins={plugins}
      referencePlugin={docsPlugin}
      storage={storage}
      forcedTheme={theme}
      defaultEditorToolsVisibility="variables"
      isHeadersEditorEnabled={false}
      showPersistHeadersSettings={false}
      schemaDescription
    >
      <GraphiQL.Footer>
        <EventList subscriptions={connection.subscriptions} />
        <Answer answers={connection.answers} />
      </GraphiQL.Footer>
      <DocExplorerStore>{null}</DocExplorerStore>
      <HistoryStore>{null}</HistoryStore>
      <EditorCursor />
      <EditorOptions />
      <EditorFocus atStart={!framed || handed.query !== undefined} />
    </GraphiQL>
  );
}

const note =
  'The browser keeps a session, not the key. Unless you stay signed in, it ends after 12 hours or with this tab.';

createRoot(document.getElementById('console')!).render(
  <Gate command="muster playground" note={note}>
    {(entry) => (
      <Fragment key={entry.session.key}>
        <div className="muster-editor" role={framed ? undefined : 'main'}>
          <Editor {...entry} />
        </div>
        <HealthList {...entry} />
      </Fragment>
    )}
  </Gate>,
);
