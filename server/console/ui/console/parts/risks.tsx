import { type ReactNode, useCallback, useRef, useState } from 'react';
import { sentence } from '../format';
import type { Risk } from '../mutation';
import { beginsWithWord } from '../prose';
import { Ask } from './dialog';
import { State } from './state';

interface Question {
  risks: Risk[];
  answer: (isAccepted: boolean) => void;
}

interface Consent {
  dialog: ReactNode; // lies above any other dialog, which keeps its input
  accepts: (risks: Risk[]) => Promise<boolean>;
  decline: () => void; // closes the dialog
}

// useConsent asks the user about the risks for which the server has refused a mutation.
export function useConsent(): Consent {
  const [question, setQuestion] = useState<Question>();
  const open = useRef<Question>(undefined);
  const decline = useCallback(() => open.current?.answer(false), []);
  const accepts = (risks: Risk[]): Promise<boolean> =>
    new Promise((resolve) => {
      decline();
      const answer = (isAccepted: boolean): void => {
        open.current = undefined;
        setQuestion(undefined);
        resolve(isAccepted);
      };
      open.current = { risks, answer };
      setQuestion(open.current);
    });
  return { dialog: question && <RisksDialog key={JSON.stringify(question.risks)} {...question} />, accepts, decline };
}

function RisksDialog({ risks, answer }: Question): ReactNode {
  const these = risks.length === 1 ? 'this risk' : 'these risks';
  const accept = (): Promise<false> => {
    answer(true);
    return Promise.resolve(false);
  };
  return (
    <Ask
      title={`Continue despite ${these}?`}
      submit="Continue anyway"
      danger
      onSubmit={accept}
      onLeave={() => answer(false)}
    >
      <p>Nothing has changed yet.</p>
      {risks.map(({ code, message, avoid }) => (
        <div className="app-warnings" key={message}>
          {code && <State of={{ state: code, severity: 'WARNING' }} />}
          <p>
            <bdi>{beginsWithWord(message) ? sentence(message) : message}</bdi>.
          </p>
          {avoid && (
            <p>
              To avoid that, <bdi>{avoid}</bdi>.
            </p>
          )}
        </div>
      ))}
      <label className="plan-choice">
        <input type="checkbox" required />
        <span>I accept {these}</span>
      </label>
    </Ask>
  );
}
