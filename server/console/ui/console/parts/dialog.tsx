import { type KeyboardEvent, type ReactNode, useRef, useState } from 'react';
import { Dialog, Heading, Modal, ModalOverlay } from 'react-aria-components';
import { messageOf } from '../../session';
import { useConsole } from '../context';
import { sentence } from '../format';

export interface AskProps {
  title: string;
  children?: ReactNode;
  submit?: string; // the label of the button that sends the form
  leave?: string; // the label of the other button
  danger?: boolean;
  large?: boolean;
  // onSubmit returns what to show next: nothing closes the dialog, and false leaves it as it is.
  // The user can cancel only after a call of `progress`. Then `signal` is aborted, and the next call throws.
  onSubmit?: (form: FormData, progress: (text: string) => void, signal: AbortSignal) => Promise<ReactNode> | void;
  onLeave?: () => void; // default: closes the dialog
}

const working = 'Working…';

// ignoreHeldEnter keeps the key that has opened a dialog from submitting it too.
function ignoreHeldEnter(event: KeyboardEvent): void {
  if (event.key === 'Enter' && event.repeat && event.target instanceof HTMLInputElement) event.preventDefault();
}

// Ask is a modal dialog with a form. It shows why a submission has failed, and keeps the input. It stays open during a
// submission, because a request that is under way cannot be taken back.
export function Ask({ title, children, submit, leave, danger, large, onSubmit, onLeave }: AskProps): ReactNode {
  const { show } = useConsole();
  const [error, setError] = useState('');
  const [progress, setProgress] = useState('');
  const submission = useRef<AbortController>(undefined);
  const close = onLeave ?? (() => show(null));
  const cancel = (): void => {
    if (!progress) return close();
    if (progress === working) return;
    submission.current?.abort();
    setProgress('Cancelling…');
  };
  const send = async (form: HTMLFormElement): Promise<void> => {
    if (progress || !onSubmit) return;
    const { signal } = (submission.current = new AbortController());
    const report = (text: string): void => {
      signal.throwIfAborted();
      if (!form.isConnected) throw new Error('the dialog was closed');
      setProgress(text);
    };
    setError('');
    setProgress(working);
    try {
      const next = await onSubmit(new FormData(form), report, signal);
      if (next !== false && form.isConnected) show(next ?? null);
    } catch (cause) {
      if (cause === signal.reason && form.isConnected) close();
      else setError(messageOf(cause));
    }
    setProgress('');
  };
  return (
    <ModalOverlay className="overlay" isOpen onOpenChange={cancel}>
      <Modal className={large ? 'modal large' : 'modal'}>
        <Dialog role={danger ? 'alertdialog' : 'dialog'}>
          <form
            onKeyDown={ignoreHeldEnter}
            onSubmit={(event) => {
              event.preventDefault();
              void send(event.currentTarget);
            }}
          >
            <Heading slot="title" level={2}>
              {title}
            </Heading>
            {children}
            {error && (
              <p className="error" role="alert">
                {sentence(error)}
              </p>
            )}
            <div className="row end">
              <span className="muted" role="status">
                {sentence(progress)}
              </span>
              <button type="button" aria-disabled={progress === working} onClick={cancel}>
                {leave ?? (submit ? 'Cancel' : 'Close')}
              </button>
              {submit && (
                <button className={danger ? 'danger' : 'primary'} aria-disabled={progress !== ''}>
                  {submit}
                </button>
              )}
            </div>
          </form>
        </Dialog>
      </Modal>
    </ModalOverlay>
  );
}

export function Field({ label, hint, children }: { label: string; hint?: string; children: ReactNode }): ReactNode {
  return (
    <label className="field">
      <span>{label}</span>
      {children}
      {hint && <small className="muted">{hint}</small>}
    </label>
  );
}

export const textOf = (form: FormData, name: string): string => ((form.get(name) as string | null) ?? '').trim();

export const numberOf = (form: FormData, name: string): number | undefined =>
  textOf(form, name) ? Number(textOf(form, name)) : undefined;
