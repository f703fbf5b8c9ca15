// Every mutation of the console passes through this file, which adds two things that no dialog should have to remember:
// a requestId, and the user's consent to what the server has refused.
import { Refusal } from '../session';
import { mutationsWithRequestId } from './operations';

type Fields = Record<string, unknown>;
type Send = (text: string, variables: unknown, extensions: unknown) => Promise<unknown>;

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

// Additions is what this file adds to a mutation.
interface Additions {
  fields: Fields; // of the input
  acknowledge: string[]; // the accepted risks; they go into the extensions of the request, which every mutation has
}

// Mutations sends the mutations of one session.
export class Mutations {
  // The additions to each request whose outcome is unknown. If the user repeats such a request, it is sent with the
  // same additions, so that the server carries it out only once.
  private readonly unanswered = new Map<string, { added: Additions; since: number }>();

  constructor(
    private readonly post: Send,
    private readonly accepts: (risks: Risk[]) => Promise<boolean>,
  ) {}

  // findUnanswered returns the additions of an equal request whose outcome is unknown.
  findUnanswered(text: string, variables: unknown): Additions | undefined {
    const earlier = this.unanswered.get(keyOf(text, variables));
    return earlier && Date.now() - earlier.since < repeatsWithin ? earlier.added : undefined;
  }

  async send(text: string, variables: Fields = {}): Promise<unknown> {
    const key = keyOf(text, variables);
    let added = this.findUnanswered(text, variables) ?? { fields: newFields(text), acknowledge: [] };
    for (;;) {
      this.unanswered.set(key, { added, since: Date.now() });
      const { fields, acknowledge } = added;
      const extensions = acknowledge.length > 0 ? { acknowledge } : undefined;
      try {
        const result = await this.post(...withFields(text, variables, fields), extensions);
        this.unanswered.delete(key);
        return result;
      } catch (cause) {
        if (!isDefinite(cause)) throw cause;
        this.unanswered.delete(key);
        added = await this.askForConsent(cause, added);
      }
    }
  }

  // askForConsent returns the additions with which the server accepts a refused request. It throws if there are none,
  // or if the user declines.
  private async askForConsent(refusal: Refusal, sent: Additions): Promise<Additions> {
    const details = refusal.details as { risks?: (Risk & { risk: string })[]; consent?: Risk & { input: Fields } };
    const risks = details.risks?.filter(({ risk }) => !sent.acknowledge.includes(risk)) ?? [];
    if (risks.length > 0) {
      if (!(await this.accepts(risks))) throw new Declined();
      return { ...sent, acknowledge: [...sent.acknowledge, ...risks.map(({ risk }) => risk)] };
    }
    const { consent } = details;
    if (!consent || Object.keys(consent.input).every((field) => field in sent.fields)) throw refusal;
    if (!(await this.accepts([consent]))) throw new Declined();
    return { ...sent, fields: { ...sent.fields, ...consent.input } };
  }
}

const keyOf = (text: string, variables: unknown): string => text + JSON.stringify(variables);

const newFields = (text: string): Fields =>
  mutationsWithRequestId.has(fieldOf(text)) ? { requestId: crypto.getRandomValues(new Uint32Array(4)).join('-') } : {};

// isDefinite reports whether the server has said that it did not carry a request out.
const isDefinite = (cause: unknown): cause is Refusal =>
  cause instanceof Refusal && cause.status === 200 && !['UNAVAILABLE', 'INTERNAL'].includes(cause.code);

// withFields adds fields to the input of a mutation. The input is either the variable `input`, or is written out in the
// text, as in the fix of a problem.
function withFields(text: string, variables: Fields, fields: Fields): [string, Fields] {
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
