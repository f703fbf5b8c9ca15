// Every mutation of the console passes through this file, which adds two things that no dialog should have to remember:
// a requestId, and the user's consent to what the server has refused.
import { Refusal } from '../session';
import { mutationsWithRequestId } from './operations';

type Fields = Record<string, unknown>;
type Send = (text: string, variables?: unknown) => Promise<unknown>;

// Risk is an effect for which the server refuses a request, until the user has accepted it.
export interface Risk {
  code?: string;
  message: string;
  avoid: string;
}

// Declined ends a mutation whose risks the user has not accepted.
export class Declined extends Error {
  constructor() {
    super('nothing has changed');
  }
}

// After this time, the same request is meant as a new one, although the first may have had no answer.
const repeatsWithin = 10 * 60_000;

// fieldOf returns the name of the first field of an operation, such as removeApp.
export const fieldOf = (operation: string): string =>
  /^(?:query|mutation|subscription)[^{]*\{\s*(?:\w+:\s*)?(\w+)/m.exec(operation)?.[1] ?? '';

// Mutations sends the mutations of one session.
export class Mutations {
  // The added fields of each request whose outcome is unknown. If the user repeats such a request, it is sent with the
  // same fields, so that the server carries it out only once.
  private readonly unanswered = new Map<string, { fields: Fields; since: number }>();

  constructor(
    private readonly post: Send,
    private readonly accepts: (risks: Risk[]) => Promise<boolean>,
  ) {}

  async send(text: string, variables: Fields = {}): Promise<unknown> {
    const key = text + JSON.stringify(variables);
    const earlier = this.unanswered.get(key);
    const isRepeated = earlier && Date.now() - earlier.since < repeatsWithin;
    let fields = isRepeated ? earlier.fields : newFields(text);
    for (;;) {
      this.unanswered.set(key, { fields, since: Date.now() });
      try {
        const result = await this.post(...withFields(text, variables, fields));
        this.unanswered.delete(key);
        return result;
      } catch (cause) {
        if (!isDefinite(cause)) throw cause;
        this.unanswered.delete(key);
        fields = { ...fields, ...(await this.askForConsent(cause, fields)) };
      }
    }
  }

  // askForConsent returns the fields with which the server accepts a refused request. It throws if there are none, or if
  // the user declines.
  private async askForConsent(refusal: Refusal, sent: Fields): Promise<Fields> {
    const details = refusal.details as { risks?: (Risk & { risk: string })[]; consent?: Risk & { input: Fields } };
    const acknowledged = (sent.acknowledge ?? []) as string[];
    const risks = details.risks?.filter(({ risk }) => !acknowledged.includes(risk)) ?? [];
    if (risks.length > 0) {
      if (!(await this.accepts(risks))) throw new Declined();
      return { acknowledge: [...acknowledged, ...risks.map(({ risk }) => risk)] };
    }
    const { consent } = details;
    if (!consent || Object.keys(consent.input).every((field) => field in sent)) throw refusal;
    if (!(await this.accepts([consent]))) throw new Declined();
    return consent.input;
  }
}

const newFields = (text: string): Fields =>
  mutationsWithRequestId.has(fieldOf(text)) ? { requestId: crypto.getRandomValues(new Uint32Array(4)).join('-') } : {};

// isDefinite reports whether the server has said that it did not carry a request out.
const isDefinite = (cause: unknown): cause is Refusal =>
  cause instanceof Refusal && cause.status === 200 && !['UNAVAILABLE', 'INTERNAL'].includes(cause.code);

// withFields adds fields to the input of a mutation. The input is either the variable `input`, or is written out in the
// text, as in the fix of a problem.
function withFields(text: string, variables: Fields, fields: Fields): Parameters<Send> {
  if (variables.input) return [text, { ...variables, input: { ...variables.input, ...fields } }];
  const replaced = Object.entries(fields).filter(([name]) => name in variables);
  const written = Object.entries(fields)
    .filter(([name]) => !(name in variables))
    .map(([name, value]) => `${name}: ${JSON.stringify(value)}, `);
  return [
    text.replace(/input: \{/, (start) => start + written.join('')),
    { ...variables, ...Object.fromEntries(replaced) },
  ];
}
