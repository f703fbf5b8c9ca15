import { type ReactNode, useState } from 'react';
import './panel.css';

interface Props {
  reason: string;
  command: string;
  note: string;
  onKey: (key: string, stay: boolean) => Promise<void>;
}

// Panel asks for a sign-in, and says why a session has ended.
export function Panel({ reason, command, note, onKey }: Props): ReactNode {
  const [busy, setBusy] = useState(false);
  const submit = async (form: HTMLFormElement): Promise<void> => {
    const field = form.elements.namedItem('key') as HTMLInputElement;
    const key = field.value.trim();
    field.value = '';
    setBusy(true);
    await onKey(key, new FormData(form).has('stay'));
    setBusy(false);
  };
  return (
    <main className="muster-panel">
      <section>
        <h1>
          <img src={new URL('icon.svg', import.meta.url).href} alt="" />
          muster
        </h1>
        {reason && <p role="alert">{reason}</p>}
        <h2>Sign in with a link</h2>
        <p>On the server's machine, or wherever you are logged in, run</p>
        <pre>{command}</pre>
        <p>
          and open the link that it prints. It works once. Add <code>--stay</code> to stay signed in for 30 days.
        </p>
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
          <label>
            <input type="checkbox" name="stay" />
            Stay signed in for 30 days
          </label>
        </form>
        <p className="muster-small">{note}</p>
      </section>
    </main>
  );
}
