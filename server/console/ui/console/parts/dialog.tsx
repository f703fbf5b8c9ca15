import { type KeyboardEvent, type ReactNode, useState } from 'react';
import { Dialog, Heading, Modal, ModalOverlay } from 'react-aria-components';
import { messageOf, Refusal } from '../../session';
import { useConsole } from '../context';
import { sentence } from '../format';

interface Props {
  title: string;
  children: ReactNode;
  submit?: string; // the label of the button that sends the form
  leave?: string; // the label of the other button
  danger?: boolean;
  large?: boolean;
  // onSubmit returns what to show next: nothing closes the dialog, and false leaves it as it is.
  onSubmit?: (form: FormData, progress: (text: string) => void) => Promise<ReactNode> | void;
}

// ignoreHeldEnter keeps the key that has opened a dialog from submitting it too.
function ignoreHeldEnter(event: KeyboardEvent): void {
  if (event.key === 'Enter' && event.repeat && event.target instanceof HTMLInputElement) event.preventDefault();
}

// Ask is a modal dialog with a form. It shows why a submission has failed, and keeps the input.
export function Ask({ title, children, submit, leave, danger, large, onSubmit }: Props): ReactNode {
  const { show } = useConsole();
  const [error, setError] = useState('');
  const [progress, setProgress] = useState('');
  const [migrates, setMigrates] = useState(false);
  const send = async (form: HTMLFormElement): Promise<void> => {
    if (progress || !onSubmit) return;
    setError('');
    setProgress('Working…');
    try {
      const next = await onSubmit(new FormData(form), (text) => {
        if (!form.isConnected) throw new Error('the dialog was closed');
        setProgress(text);
      });
      if (next !== false && form.isConnected) show(next ?? null);
    } catch (cause) {
      const isMigration = meetsMigration(cause);
      setError(isMigration ? messageOf(cause).split(': wait')[0]! : messageOf(cause)); // the rest is for commands
      if (isMigration) setMigrates(true);
    }
    setProgress('');
  };
  return (
    <ModalOverlay className="overlay" isOpen onOpenChange={() => show(null)}>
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
            {migrates && (
              <label className="plan-choice">
                <input type="checkbox" name="interruptMigration" />
                <span>Interrupt the migration, instead of waiting for it to finish</span>
              </label>
            )}
            <div className="row end">
              <span className="muted" role="status">
                {sentence(progress)}
              </span>
              <button type="button" onClick={() => show(null)}>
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

// useRequestId returns an idempotency key for the life of a dialog, so that a retry creates no second object.
export const useRequestId = (): string => useState(() => crypto.getRandomValues(new Uint32Array(4)).join('-'))[0];

export const textOf = (form: FormData, name: string): string => ((form.get(name) as string | null) ?? '').trim();

export const numberOf = (form: FormData, name: string): number | undefined =>
  textOf(form, name) ? Number(textOf(form, name)) : undefined;

export const meetsMigration = (cause: unknown): boolean =>
  cause instanceof Refusal && cause.details.field === 'interruptMigration';

// consentOf returns the field of an input that Ask offers after a migration has refused a request.
export const consentOf = (form?: FormData): { interruptMigration?: boolean } =>
  form?.has('interruptMigration') ? { interruptMigration: true } : {};
