// span formats a length of time in its largest useful unit.
export function span(milliseconds: number): string {
  const seconds = Math.max(0, Math.floor(milliseconds / 1000));
  if (seconds < 60) return `${seconds} s`;
  if (seconds < 7200) return `${Math.floor(seconds / 60)} min`;
  if (seconds < 172800) return `${Math.floor(seconds / 3600)} h`;
  return `${Math.floor(seconds / 86400)} days`;
}

// rounded shortens a duration of the API, such as 41.273s, to whole seconds.
export const rounded = (duration: string): string =>
  /^[\d.]+[mµn]s$/.test(duration) ? 'under 1 s' : duration.replace(/\.\d+s$/, 's');

const unitsInMilliseconds: Record<string, number> = { h: 3_600_000, m: 60_000, s: 1000, ms: 1, µs: 1e-3, ns: 1e-6 };

// millisecondsOf reads a duration of the API, such as 1m30s or 12.5ms.
export const millisecondsOf = (duration: string): number =>
  [...duration.matchAll(/([\d.]+)([mµn]?s|[hm])/g)].reduce(
    (sum, [, amount, unit]) => sum + Number(amount) * unitsInMilliseconds[unit!]!,
    0,
  );

export function responseTime(milliseconds: number): string {
  if (milliseconds >= 1000) return `${Number((milliseconds / 1000).toFixed(2))} s`;
  return `${Number(milliseconds.toFixed(milliseconds < 10 ? 1 : 0))} ms`;
}

const timeOfDay = new Intl.DateTimeFormat(undefined, { timeStyle: 'medium' });
const dateAndTime = new Intl.DateTimeFormat(undefined, { dateStyle: 'medium', timeStyle: 'medium' });

const dateAlone = new Intl.DateTimeFormat(undefined, { dateStyle: 'medium' });

export const calendarDate = (at: string): string => dateAlone.format(new Date(at));

// moment formats a time in the reader's zone, with its date unless that is today.
export function moment(at: string | number): string {
  const date = new Date(at);
  return (date.toDateString() === new Date().toDateString() ? timeOfDay : dateAndTime).format(date);
}

export function bytes(n: number): string {
  const units = ['B', 'KiB', 'MiB', 'GiB', 'TiB'];
  const power = Math.min(Math.floor(Math.log2(Math.max(n, 1)) / 10), units.length - 1);
  return `${Number((n / 1024 ** power).toFixed(1))} ${units[power]}`;
}

export const mebibytes = (n: number): string => (n === 0 ? '0' : bytes(n * 2 ** 20));

export const inCores = (percent: number): number => Number((percent / 100).toFixed(2));

export const cores = (percent: number): string => counted(inCores(percent), 'core');

export const counted = (n: number, thing: string): string => `${n.toLocaleString()} ${thing}${n === 1 ? '' : 's'}`;

const short = new Intl.NumberFormat('en', { notation: 'compact', maximumFractionDigits: 1 });

// compact is counted for large numbers, such as 12.4K.
export const compact = (n: number, thing = ''): string => short.format(n) + (thing && ` ${thing}${n === 1 ? '' : 's'}`);

// word turns a constant of the API into a word: ROLLED_BACK becomes "Rolled back".
export const word = (constant: string): string =>
  constant === 'OK' ? constant : constant.charAt(0) + constant.slice(1).toLowerCase().replaceAll('_', ' ');

// sentence capitalises a text, unless it begins with the name of a replica.
export const sentence = (text: string): string =>
  /^[\w-]+-\d+ /.test(text) ? text : text.charAt(0).toUpperCase() + text.slice(1);

// some lists a few names, and counts the others.
export const some = (names: string[]): string =>
  names.slice(0, 8).join(', ') + (names.length > 8 ? ` and ${names.length - 8} more` : '');

// quoted writes one word for a shell.
export const quoted = (text: string): string =>
  /^[\w@%+=:,./-]+$/.test(text) ? text : `'${text.replaceAll("'", `'\\''`)}'`;

// A shell reads a first word such as MODE=full as an assignment, unless it is in quotes.
const isAssignment = (word: string): boolean => /^\w+=/.test(word);

export const commandLine = (words: string[]): string =>
  words.map((word, k) => (k === 0 && isAssignment(quoted(word)) ? `'${word}'` : quoted(word))).join(' ');

// shownCommand is commandLine with the characters that would reorder the text as escapes.
export const shownCommand = (words: string[]): string =>
  commandLine(words).replace(/[\u202a-\u202e\u2066-\u2069]/g, (c) => `\\u${c.charCodeAt(0).toString(16)}`);

const plainText = /^[\p{L}\p{M}\p{N}_@%+=:,./-]*$/u;

// parseCommand splits a command line that consists of plain or quoted words, so that it also works in an image without
// a shell. For any other line, the result runs a shell.
export function parseCommand(line: string): string[] {
  const inShell = ['/bin/sh', '-c', line];
  if (isAssignment(line.trim())) return inShell;
  const part = /'([^']*)'|"((?:[^"\\]|\\.)*)"|\\(.)|([^\s'"\\]+)|(\s+)|(.)/gs;
  const words: string[] = [];
  let open = false;
  for (const [, single, double, escaped, bare, blank, stray] of line.matchAll(part)) {
    const hasExpansion = /[$`]/.test(double?.replace(/\\./gs, '') ?? '');
    const hasSecondLine = escaped === '\n' || blank?.includes('\n');
    if (!plainText.test(bare ?? '') || hasExpansion || hasSecondLine) return inShell;
    if (stray) throw new Error(`The command has a ${stray} without an end.`);
    const text = single ?? double?.replace(/\\(["\\$`])/g, '$1') ?? escaped ?? bare ?? '';
    if (!blank) words.push((open ? words.pop()! : '') + text);
    open = !blank;
  }
  return words;
}

export const portRange = (first: number, count: number): string =>
  count > 1 ? `${first}–${first + count - 1}` : `${first}`;

// audience says who reaches a port that is published at an address, or at all addresses if there is none.
export function audience(address: string | undefined): string {
  if (!address || address === '0.0.0.0') return 'public: all addresses';
  return address.startsWith('127.') ? 'its node only' : `whoever reaches ${address}`;
}
