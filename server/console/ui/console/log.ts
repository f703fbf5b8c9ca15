export interface LogSource {
  id: string; // of an instance or a service
  name: string;
}

export interface LogLine {
  number: number;
  source: string;
  text: string;
}

const kept = 10_000; // lines in memory
const longest = 4000; // characters of a line

// Escape sequences (CSI, OSC and the short ones), and other control characters.
// eslint-disable-next-line no-control-regex -- these are the characters to remove
const controls = /\x1b(?:\[[0-?]*[ -/]*[@-~]?|\][^\x07\x1b]*|[ -/]*[0-~])|[\x00-\x08\x0b-\x1f\x7f]/g;

// LogBuffer collects the lines of several sources. The last line of each may be incomplete.
export class LogBuffer {
  lines: LogLine[] = [];
  private count = 0;
  private readonly open = new Map<string, { line: LogLine; raw: string }>();

  add({ id, name }: LogSource, text: string): void {
    const parts = text.split('\n');
    parts.forEach((part, k) => {
      const last = k === parts.length - 1;
      if (last && part === '') return;
      const open = this.open.get(id);
      const line = open?.line ?? { number: this.count++, source: `${id} ${name}`, text: '' };
      if (!open) this.lines.push(line);
      // Text after a carriage return replaces the line, as in a progress bar.
      const raw = ((open?.raw ?? '') + part).replace(/^.*\r(?=[^\r])/s, '').slice(0, 2 * longest);
      line.text = raw.replace(controls, '');
      if (line.text.length > longest) line.text = `${line.text.slice(0, longest)} […]`;
      if (last) this.open.set(id, { line, raw });
      else this.open.delete(id);
    });
    if (this.lines.length > kept * 1.1) this.lines = this.lines.slice(-kept);
  }
}
