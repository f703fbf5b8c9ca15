// The server writes its explanations for a terminal, with ids and constants that can be typed into a command.
// This file alone adapts their wording to a page. A sentence that it does not know is shown as it is, and no button,
// colour or link depends on it: those follow from codes.
import { moment } from './format';

const states =
  'SIMULATED HEALTHY UNHEALTHY DEGRADED CRITICAL PASSING RUNNING DEPLOYING STARTING RESTARTING STOPPING STOPPED PAUSED ' +
  'PENDING QUEUED WAITING PROVISIONING TERMINATING TERMINATED REMOVING REMOVED UNREACHABLE UNKNOWN STUCK LOST PRUNED ' +
  'CORDONED DRAINING DRAINED DOWN UNSTABLE WITHHELD IDLE';
const constant = new RegExp(`\\b(?:is|are|was|still|been) (?:${states.replaceAll(' ', '|')})\\b`, 'g');

// prose writes the states in a sentence of the server as words, and its times in the reader's zone. It leaves the
// output on further lines as it is.
export const prose = (text: string): string =>
  text.replace(/.*/, (line) =>
    line
      .replace(/\bis (FAILED|COMPLETED|EXITED)\b/g, (_, state: string) => `has ${state.toLowerCase()}`)
      .replace(/(?<=\bcheck (?:\S+ )?(?:\(.*\) )?(?:is|was|has been) )CRITICAL\b/g, 'failing')
      .replace(' is failing for ', ' has been failing for ')
      .replace('is ROLLED_BACK', 'was rolled back')
      .replace(/(-\d+(?: of release \d+)? on [\w.-]+): (?:it )?(?=(?:exited|is|has|was) )/, '$1 ')
      .replace(constant, (words) => words.toLowerCase())
      .replace(/(?<=\b(?:until|since|at) )\d{4}-\d\d-\d\dT\d\d:\d\d:\d\dZ/g, (time) => moment(time)),
  );

const pastForms: Record<string, string> = {
  is: 'was',
  are: 'were',
  has: 'had',
  have: 'had',
  does: 'did',
  do: 'did',
  cannot: 'could not',
  'may be': 'may have been',
  answers: 'answered',
  fail: 'failed',
  fails: 'failed',
  get: 'got',
  gets: 'got',
  keeps: 'kept',
  lacks: 'lacked',
  needs: 'needed',
  raises: 'raised',
  runs: 'ran',
  serve: 'served',
  serves: 'served',
  waits: 'waited',
  works: 'worked',
};
// A word after a kind of object is a name, and one after "to" or "not" an infinitive.
const presentVerb = new RegExp(
  `(?<= )(?<!(?:^(?:app|service|instance|node|job|project|volume)|\\b(?:check|of|to|not|cannot)) )(?:${Object.keys(pastForms).join('|')})(?=[ ,]|$)`,
  'g',
);

// inPastTense retells a problem that is over. It leaves what follows a colon, which may be the output of a program.
export const inPastTense = (text: string): string =>
  text.replace(/^(?:\S+: )?.*?(?=: |$)/m, (statement) => statement.replace(presentVerb, (verb) => pastForms[verb]!));

// headline splits a summary into what has happened and a detail, and leaves out the ids.
export function headline(summary: string): [title: string, detail?: string] {
  const [title = '', detail] = prose(summary)
    .replace(/ (?:is|and) [A-Z_]{4,}\b/g, (words) => words.toLowerCase().replaceAll('_', ' '))
    .replace(/ \((?:app|svc|i)-\d+\)| in i-\d+\b/g, '')
    .replace(/^(instance|service) (?:i|svc)-\d+ \((.+?)\)/, '$1 $2')
    .split(/ with (?=\d+ of \d+ replicas)| (?=for \d\w*$)/);
  return [title, detail];
}

const repeats = (reason: string, other: string): boolean =>
  other.includes(reason) || (/^no heartbeat for \w+$/.test(reason) && other.startsWith('its last heartbeat was'));

// distinct leaves out the reasons that another one says too.
export const distinct = (reasons: string[]): string[] =>
  [...new Set(reasons)].filter((reason) => !reasons.some((other) => other !== reason && repeats(reason, other)));

// saysOnlyHealthy reports whether a reason adds nothing to the state of a healthy service.
export const saysOnlyHealthy = (reason: string): boolean =>
  /^(its process runs, and )?all of its checks are OK$/.test(reason);

// withoutRepetition replaces the end of "subject: cause: detail" that an earlier reason has too.
export function withoutRepetition(reason: string, earlier: string[]): string {
  const shortestCause = 20;
  const parts = reason.split(': ');
  const isStated = (cause: string): boolean =>
    cause.length >= shortestCause &&
    earlier.some((other) => [': ', '. ', '; ', ', '].some((end) => `${other}. `.includes(cause + end)));
  const at = parts.findIndex((_, k) => isStated(parts.slice(k).join(': ')));
  return at < 0 ? reason : [...parts.slice(0, at), 'as above'].join(': ');
}

// beginsWithWord reports whether a sentence may begin with a capital, which a name may not.
export const beginsWithWord = (text: string): boolean =>
  /^(the|its?|an?|all|not?|node|exited|release|run|these) /.test(text);

export const hasAge = (text: string): boolean => / ago\b| for \d/.test(text);

export const isConditionOf = (node: string, reason: string): boolean => reason.startsWith(`node ${node}: `);
