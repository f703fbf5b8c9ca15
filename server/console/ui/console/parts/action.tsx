import type { LucideIcon } from 'lucide-react';
import { type ReactNode, useState } from 'react';
import { messageOf, Refusal } from '../../session';
import type { Client } from '../client';
import type { Operation } from '../operation';
import { ImagePullStep, type ImagePullStepMutation, type PullImageInput } from '../operations';
import { useConsole, useMay } from '../context';
import { Confirm, Sentences } from './confirm';
import { Code } from './copy';
import { Ask } from './dialog';
import { type Warning, warningsDialog } from './warnings';

interface Offer {
  label: string;
  icon?: LucideIcon;
  role?: string; // default: OPERATOR
  whole?: boolean; // it affects the whole cluster, so a key for some nodes is not enough
  sends?: string; // the text of its operation, if that may be closed to the key of a project
  look?: 'primary' | 'small';
  about?: string; // tells equal buttons apart for a screen reader
}

// Opens is a button that opens a dialog. It is missing in the past, and for a key that may not do what it offers.
export function Opens({ dialog, ...offer }: Offer & { dialog: () => ReactNode }): ReactNode {
  const { show } = useConsole();
  return <OfferButton {...offer} onClick={() => show(dialog())} />;
}

function OfferButton(props: Offer & { onClick: () => void; busy?: boolean }): ReactNode {
  const { at } = useConsole();
  if (!useMay(props.role ?? 'OPERATOR', props.whole, props.sends) || at) return null;
  return (
    <button className={props.look} aria-disabled={props.busy} onClick={props.busy ? undefined : props.onClick}>
      {props.icon && <props.icon />}
      {props.label}
      {props.about && <span className="unseen"> {props.about}</span>}
    </button>
  );
}

interface ActionProps extends Offer {
  mutation: string;
  variables?: unknown;
  asks?: boolean; // the user is first shown what the mutation would do
  affects?: string; // the same for the fix of a problem, which comes with its effects
  command?: string; // does the same
  onDone?: () => void;
}

// RawAction is a button that sends a mutation.
export function RawAction({ mutation, variables, asks, affects, command, onDone, ...offer }: ActionProps): ReactNode {
  const { client, show, say } = useConsole();
  const [busy, setBusy] = useState(false);
  const title = offer.about ? `${offer.label} ${offer.about}` : offer.label;
  const send = async (): Promise<ReactNode> => {
    const payloads = await client.send<Record<string, { warnings?: Warning[] } | null>>(mutation, variables);
    say(`${title}: accepted.`);
    onDone?.();
    return warningsDialog(title, Object.values(payloads)[0]?.warnings);
  };
  const click = (): void => {
    const question = { title: `${title}?`, submit: offer.label, onSubmit: send };
    const code = command && <Code text={command} />;
    if (asks) {
      return show(
        <Confirm {...question} mutation={mutation} input={{ ...(variables as object) }}>
          {code}
        </Confirm>,
      );
    }
    if (affects) {
      return show(
        <Ask {...question} danger>
          <Sentences of={[affects]} />
          {code}
        </Ask>,
      );
    }
    setBusy(true);
    void send()
      .then((dialog) => dialog && show(dialog))
      .catch((cause: unknown) => say(messageOf(cause), true))
      .finally(() => setBusy(false));
  };
  return <OfferButton {...offer} sends={mutation} busy={busy} onClick={click} />;
}

export function Action<R, V>(
  props: Omit<ActionProps, 'mutation' | 'variables' | 'affects'> & { op: Operation<R, V>; variables: V },
): ReactNode {
  return <RawAction {...props} role={props.op.role} mutation={props.op.text} />;
}

// WhoCan says who may do what the session may not.
export function WhoCan({
  role = 'OPERATOR',
  whole,
  what,
}: {
  role?: string;
  whole?: boolean;
  what: string;
}): ReactNode {
  const hasRole = useMay(role);
  if (useMay(role, whole)) return null;
  const who = role === 'ADMIN' ? 'An ADMIN' : 'An OPERATOR or ADMIN';
  return (
    <span className="muted who-can">
      {hasRole ? 'A key for the whole cluster' : who} can {what}.
    </span>
  );
}

// whilePulling repeats a request for as long as the server answers that it is pulling the image.
export async function whilePulling<T>(request: () => Promise<T>, progress: (text: string) => void): Promise<T> {
  for (;;) {
    try {
      return await request();
    } catch (cause) {
      if (!(cause instanceof Refusal && cause.details.pulling)) throw cause;
      progress(`${cause.message.split(': ')[0]}…`); // without the next step
    }
  }
}

type Pull = NonNullable<NonNullable<ImagePullStepMutation['pullImage']>['pull']>;

// pullImage pulls an image, reports each step that leaves it incomplete, and returns its name.
export async function pullImage(client: Client, source: PullImageInput, report: (pull: Pull) => void): Promise<string> {
  const input = { ...source };
  for (;;) {
    const pull = (await client.run(ImagePullStep, { input })).pullImage!.pull!;
    if (pull.image) return pull.image.name;
    input.id = pull.id;
    report(pull);
  }
}
