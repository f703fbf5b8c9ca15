import { SquareTerminal } from 'lucide-react';
import { type ReactNode, useRef, useState } from 'react';
import { messageOf } from '../../session';
import { useConsole, useMay } from '../context';
import { parseCommand } from '../format';
import { WhoCan } from './action';
import { Empty } from './card';
import { textOf } from './dialog';
import { useRestOfWindow } from './fill';
import { Options } from './resource';

// An instance, or services with the preferred one first.
type Props =
  { instance: string; services?: undefined } | { instance?: undefined; services: { id: string; name: string }[] };

// Terminal runs a command: in a service with its user, directory and variables, and in an instance as root. The
// terminal is a page of its own, which loads when it is opened.
export function Terminal({ instance, services }: Props): ReactNode {
  const { at, say } = useConsole();
  const [session, setSession] = useState<{ path: string; request: string; number: number } | null>(null);
  const frame = useRef<HTMLIFrameElement>(null);
  useRestOfWindow(frame);
  if (!useMay('OPERATOR')) return <WhoCan what="open a terminal" />;
  if (at) return <p className="empty">Go back to now to open a terminal.</p>;
  const open = (form: FormData): void => {
    try {
      const service = textOf(form, 'replica') || services?.[0]?.id;
      if (!instance && !service) throw new Error('The app has no replica in which to open a terminal.');
      const request = {
        command: parseCommand(textOf(form, 'command')),
        user: textOf(form, 'user'),
        tools: form.has('tools'),
      };
      setSession({
        path: instance ? `exec/${instance}` : `exec/services/${service}`,
        request: JSON.stringify(request),
        number: (session?.number ?? 0) + 1,
      });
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
        {services && services.length > 1 && (
          <select name="replica" aria-label="Replica">
            <option value="">First healthy replica</option>
            <Options of={services.map((s) => [s.id, s.name])} />
          </select>
        )}
        <input name="command" aria-label="Shell or command" defaultValue="sh" size={14} required spellCheck={false} />
        <input name="user" aria-label="Run as user" placeholder="As another user" size={14} spellCheck={false} />
        <label className="row">
          <input type="checkbox" name="tools" />
          Add busybox, for images without a shell
        </label>
        <button className="primary">Open a terminal</button>
      </form>
      {session ? (
        <>
          <p className="muted">
            Shift+Tab leaves the terminal, Ctrl+Shift+V pastes. Leaving this page ends the command.
          </p>
          <iframe
            key={session.number}
            ref={frame}
            className="terminal log-terminal"
            title="Terminal"
            src="console/terminal.html"
            data-path={session.path}
            data-request={session.request}
          />
        </>
      ) : (
        <Empty icon={SquareTerminal} title="No terminal is open">
          {instance
            ? 'The command runs as root, unless you name another user.'
            : 'The command gets the user, the directory and the variables of the program.'}
        </Empty>
      )}
    </>
  );
}
