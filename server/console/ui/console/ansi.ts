// Colours in the output of programs. Each is mapped to one of six hues that are legible on the log's background.
export interface Style {
  hue?: number; // as in ANSI: red is 1, green 2, blue 4, and their sums are the mixtures
  bold?: boolean;
  faint?: boolean;
}

export interface Span extends Style {
  text: string;
}

// Escape sequences (CSI, OSC and the short ones), and other control characters.
// eslint-disable-next-line no-control-regex -- these are the characters to remove
const controls = /(\x1b(?:\[[0-?]*[ -/]*[@-~]?|\][^\x07\x1b]*|[ -/]*[0-~])|[\x00-\x08\x0b-\x1f\x7f])/g;

export const plainText = (raw: string): string => raw.replace(controls, '');

function nearestHue(rgb: number[]): number {
  const middle = (Math.max(...rgb) + Math.min(...rgb)) / 2;
  return rgb.reduce((hue, level, k) => hue + (level > middle ? 1 << k : 0), 0);
}

// takeColour consumes the arguments of an indexed or an RGB colour.
function takeColour(codes: number[]): number {
  if (codes.shift() === 2) return nearestHue(codes.splice(0, 3));
  const index = codes.shift() ?? 0;
  if (index < 16) return index % 8;
  return index > 231 ? 0 : nearestHue([36, 6, 1].map((step) => Math.floor((index - 16) / step) % 6));
}

function applyCodes(before: Style, codes: number[]): Style {
  let style = { ...before };
  for (let code; (code = codes.shift()) !== undefined;) {
    if (code === 0) style = {};
    else if (code === 1) style.bold = true;
    else if (code === 2) style.faint = true;
    else if (code === 22) style = { hue: style.hue };
    else if (code === 38) style.hue = takeColour(codes);
    else if (code === 48 || code === 58) takeColour(codes);
    else if ((code >= 30 && code <= 39) || (code >= 90 && code <= 97)) style.hue = code === 39 ? 0 : code % 10;
  }
  return style;
}

// parseColours splits a line into spans without control characters. It returns the style for the next line too.
export function parseColours(raw: string, style: Style = {}): { spans: Span[]; style: Style } {
  const spans: Span[] = [];
  raw.split(controls).forEach((part, k) => {
    if (k % 2 === 0 && part) spans.push({ ...style, text: part });
    else if (/^.\[[\d;]*m$/.test(part)) style = applyCodes(style, part.slice(2, -1).split(';').map(Number));
  });
  return { spans, style };
}
