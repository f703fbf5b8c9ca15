// An answer on screen always belongs to the operation that the run button names. By itself, GraphiQL keeps an answer
// when the user chooses another operation, and drops one that arrives after the user has left its tab.
import { useGraphiQL, useGraphiQLActions } from '@graphiql/react';
import { formatError, formatResult, type TransportResponse } from '@graphiql/toolkit';
import { type ReactNode, useEffect, useLayoutEffect, useSyncExternalStore } from 'react';

interface Run {
  operation?: string | null; // its name
  stage: 'sent' | 'answered' | 'shown' | 'cleared';
  lateText?: string; // the answer, if GraphiQL no longer waited for it
}

// Answers follows the last request of each tab.
export class Answers {
  private activeTab = '';
  private readonly byTab = new Map<string, Run>();
  private readonly listeners = new Set<() => void>();

  readonly onChange = (listener: () => void): (() => void) => {
    this.listeners.add(listener);
    return () => this.listeners.delete(listener);
  };

  of(tab: string): Run | undefined {
    return this.byTab.get(tab);
  }

  setActiveTab(tab: string): void {
    this.activeTab = tab;
  }

  set(run: Run, tab = this.activeTab): void {
    this.byTab.set(tab, run);
    for (const listener of this.listeners) listener();
  }

  // follow takes a request of the open tab. `abandoned` is the signal by which GraphiQL gives up its answer.
  async follow(
    operation: Run['operation'],
    response: Promise<TransportResponse>,
    abandoned?: AbortSignal,
  ): Promise<void> {
    const tab = this.activeTab;
    const run: Run = { operation, stage: 'sent' };
    this.set(run);
    const text = await response.then(({ body }) => formatResult(body), formatError);
    const isSuperseded = this.of(tab) !== run;
    if (!isSuperseded) this.set({ operation, stage: 'answered', lateText: abandoned?.aborted ? text : undefined }, tab);
  }
}

// Answer, a part of GraphiQL's footer, shows or clears the answer of the open tab.
export function Answer({ answers }: { answers: Answers }): ReactNode {
  const tab = useGraphiQL((state) => state.tabs[state.activeTabIndex]?.id ?? '');
  const chosen = useGraphiQL((state) => state.operationName);
  const editor = useGraphiQL((state) => state.responseEditor);
  const actions = useGraphiQLActions();
  const run = useSyncExternalStore(answers.onChange, () => answers.of(tab));
  useLayoutEffect(() => answers.setActiveTab(tab), [answers, tab]);
  useEffect(() => {
    const write = (response: string): void => {
      editor?.setValue(response);
      actions.updateActiveTabValues({ response });
    };
    if (run?.stage === 'answered') {
      if (run.operation && run.operation !== chosen) actions.setOperationName(run.operation);
      if (run.lateText) {
        write(run.lateText);
        actions.setResponseView('json');
      }
      answers.set({ ...run, stage: 'shown' });
    } else if (run?.stage === 'shown' && chosen && chosen !== run.operation) {
      write('');
      answers.set({ stage: 'cleared' });
    }
  }, [answers, run, chosen, editor, actions]);
  // GraphiQL's status and table are those of the last answer that it has received itself.
  const isStatusStale = run && (run.stage === 'sent' || run.stage === 'cleared' || run.lateText);
  return isStatusStale && <span className="muster-stale-status" hidden />;
}
