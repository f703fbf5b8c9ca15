import { parseColours, type Span, type Style } from './ansi';

export interface LogSource {
  id: string; // of an app, an instance or a service
  name: string;
}

// Recorded is a line of an app or a job, as the API has it.
export interface Recorded {
  time: string;
  replica: string;
  service?: string;
  release: number;
  stream: string;
  text: string;
}

export interface LogLine extends Partial<Recorded> {
  number: number;
  text: string; // without control characters
  spans: Span[];
  at?: number; // its time in milliseconds
}

const kept = 10_000; // lines in memory
const longest = 8000; // characters of a line

// Text after a carriage return replaces the line, as in a progress bar.
const lastOverwrite = (raw: string): string => raw.replace(/^.*\r(?=[^\r])/s, '');

function parseLine(raw: string, before?: Style): { text: string; spans: Span[]; style: Style } {
  const { spans, style } = parseColours(raw.slice(0, longest), before);
  const cut = raw.length > longest;
  if (cut) spans.push({ text: ' […]' });
  return { text: spans.map((span) => span.text).join(''), spans, style: cut ? {} : style };
}

// LogBuffer collects either the output of one source, or recorded lines.
export class LogBuffer {
  lines: LogLine[] = [];
  private count = 0;
  private open = ''; // the last line, if it is incomplete
  private readonly styles = new Map<string, Style>(); // a colour lasts beyond its line

  addOutput(text: string): void {
    if (this.open) this.lines.pop();
    const parts = (this.open + text).split('\n').map(lastOverwrite);
    this.open = parts.pop()!.slice(0, longest + 1);
    for (const part of parts) {
      const line = parseLine(part, this.styles.get(''));
      this.styles.set('', line.style);
      this.lines.push({ ...line, number: this.count++ });
    }
    if (this.open) this.lines.push({ ...parseLine(this.open, this.styles.get('')), number: this.count });
    this.dropOldest();
  }

  // addRecorded merges lines by their times. Between lines that a search has found, colours do not last.
  addRecorded(lines: Recorded[], found = false): void {
    for (const recorded of lines) {
      const writer = `${recorded.service} ${recorded.stream}`;
      const line = parseLine(lastOverwrite(recorded.text), this.styles.get(writer));
      if (!found) this.styles.set(writer, line.style);
      this.lines.push({ ...recorded, ...line, number: this.count++, at: Date.parse(recorded.time) });
    }
    this.lines.sort((a, b) => a.at! - b.at!);
    this.dropOldest();
  }

  private dropOldest(): void {
    if (this.lines.length > kept * 1.1) this.lines = this.lines.slice(-kept);
  }
}
