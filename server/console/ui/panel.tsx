import { type ReactNode, useState } from 'react';
import './panel.css';

interface Props {
  reason: string;
  command: string;
  note: string;
  onKey: (key: string) => Promise<void>;
}

// Panel asks for a sign-in, and says why a session has ended.
export function Panel({ reason, command, note, onKey }: Props): ReactNode {
  const [busy, setBusy] = useState(false);
  const submit = async (form: HTMLFormElement): Promise<void> => {
    const key = (new FormData(form).get('key') as string).trim();
    form.reset();
    setBusy(true);
    await onKey(key);
    setBusy(false);
  };
  return (
    <main className="muster-panel">
      <section>
        <h1>muster</h1>
        {reason && <p role="alert">{reason}</p>}
        <h2>Sign in with a link</h2>
        <p>On the server's machine, or wherever you are logged in, run</p>
        <pre>{command}</pre>
        <p>and open the link that it prints. It works once.</p>
        <h2>Or with an access key</h2>
        <form
          onSubmit={(event) => {
            event.preventDefault();
            void submit(event.currentTarget);
          }}
        >
          <input
            name="key"
            type="password"
            required
            autoComplete="off"
            spellCheck={false}
            placeholder="Access key"
            aria-label="Access key"
          />
          <button disabled={busy}>Sign in</button>
        </form>
        <p className="muster-small">{note}</p>
      </section>
    </main>
  );
}
