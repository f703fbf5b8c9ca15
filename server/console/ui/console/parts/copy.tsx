import { type ReactNode, useState } from 'react';

// toClipboard also works on pages without TLS, which lack navigator.clipboard.
async function toClipboard(text: string): Promise<void> {
  if (isSecureContext) return navigator.clipboard.writeText(text);
  const fill = (event: ClipboardEvent): void => {
    event.clipboardData?.setData('text/plain', text);
    event.preventDefault();
  };
  document.addEventListener('copy', fill);
  const done = document.execCommand('copy');
  document.removeEventListener('copy', fill);
  if (!done) throw new Error('refused');
}

export function Copy({ text, what }: { text: () => string; what: string }): ReactNode {
  const [label, setLabel] = useState('Copy');
  const show = (result: string): void => {
    setLabel(result);
    setTimeout(() => setLabel('Copy'), 2000);
  };
  const copy = (): void =>
    void toClipboard(text()).then(
      () => show('Copied'),
      () => show('Select it to copy'),
    );
  return (
    <button type="button" className="small" onClick={copy} aria-live="polite">
      {label}
      <span className="unseen"> {what}</span>
    </button>
  );
}

// Code shows text that is meant to be copied.
export function Code({ text, what = 'the command' }: { text: string; what?: string }): ReactNode {
  return (
    <div className="code">
      <code>{text}</code>
      <Copy text={() => text} what={what} />
    </div>
  );
}
