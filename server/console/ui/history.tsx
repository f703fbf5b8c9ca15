import { useHistory, useHistoryActions } from '@graphiql/plugin-history';
import {
  Button,
  type GraphiQLPlugin,
  HistoryIcon,
  PanelHeader,
  useGraphiQL,
  useGraphiQLActions,
} from '@graphiql/react';
import type { ReactNode } from 'react';

type Entry = ReturnType<typeof useHistory>[number];

const nameOf = ({ label, operationName, query = '' }: Entry): string =>
  label || operationName || query.replace(/#.*/g, '');

function History(): ReactNode {
  const entries = [...useHistory()].reverse();
  const historyActions = useHistoryActions();
  const queryEditor = useGraphiQL((state) => state.queryEditor);
  const variableEditor = useGraphiQL((state) => state.variableEditor);
  const actions = useGraphiQLActions();
  const open = ({ query = '', variables = '', operationName }: Entry): void => {
    actions.addTab();
    queryEditor?.setValue(query);
    variableEditor?.setValue(variables);
    actions.updateActiveTabValues({ query, variables });
    if (operationName) actions.setOperationName(operationName);
    queryEditor?.focus();
    requestAnimationFrame(() => document.querySelector('.graphiql-tab-active')?.scrollIntoView({ block: 'nearest' }));
  };
  const clear = (
    <Button type="button" onClick={() => entries.forEach((entry) => historyActions.deleteFromHistory(entry, true))}>
      Clear
    </Button>
  );
  return (
    <section className="muster-history graphiql-side-panel-content" aria-label="History">
      <PanelHeader title="History" subtitle="A run opens in a new tab." actions={entries.length > 0 && clear} />
      {entries.length === 0 && <p>Nothing has run yet.</p>}
      <ul>
        {entries.map((entry, k) => (
          <li key={k}>
            <button type="button" onClick={() => open(entry)}>
              <b>{nameOf(entry)}</b>
              <small>{entry.variables}</small>
            </button>
          </li>
        ))}
      </ul>
    </section>
  );
}

// historyPlugin replaces GraphiQL's history, whose entries overwrite the open tab. It needs a HistoryStore in the
// editor.
export const historyPlugin: GraphiQLPlugin = { title: 'History', icon: HistoryIcon, content: History };
