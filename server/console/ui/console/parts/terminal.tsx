import { type ReactNode, useState } from 'react';
import { messageOf } from '../../session';
import { useConsole, useMay } from '../context';
import { splitWords } from '../format';
import { WhoCan } from './action';
import { textOf } from './dialog';

// Terminal runs a command in an instance. The terminal is a page of its own, which loads when it is opened.
export function Terminal({ instance }: { instance: string }): ReactNode {
  const { at, say } = useConsole();
  const [request, setRequest] = useState<{ text: string; number: number } | null>(null);
  if (!useMay('OPERATOR')) return <WhoCan what="open a terminal" />;
  if (at) return <p className="empty">Go back to now to open a terminal.</p>;
  const open = (form: FormData): void => {
    try {
      const text = JSON.stringify({ command: splitWords(textOf(form, 'command')), tools: form.has('tools') });
      setRequest({ text, number: (request?.number ?? 0) + 1 });
    } catch (cause) {
      say(messageOf(cause), true);
    }
  };
  return (
    <>
      <form
        className="row tools"
        onSubmit={(event) => {
          event.preventDefault();
          open(new FormData(event.currentTarget));
        }}
      >
        <input name="command" aria-label="Command" defaultValue="sh" required spellCheck={false} />
        <label className="row">
          <input type="checkbox" name="tools" />
          Add busybox, for images without a shell
        </label>
        <button className="primary">Open a terminal</button>
        {request && (
          <span className="muted">
            Shift+Tab leaves the terminal, Ctrl+Shift+V pastes. Leaving this page ends the command.
          </span>
        )}
      </form>
      {request && (
        <iframe
          key={request.number}
          className="terminal"
          title="Terminal"
          src="console/terminal.html"
          data-instance={instance}
          data-request={request.text}
        />
      )}
    </>
  );
}
