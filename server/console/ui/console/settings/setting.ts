export type Kind =
  | 'text'
  | 'number'
  | 'limit' // a number, or "none" for -1
  | 'cores' // stored in percent of one core
  | 'password'
  | 'flag'
  | 'choice'
  | 'command'
  | 'lines'
  | 'map'
  | 'headers' // of a check, one in each line
  | 'verbatim' // text that keeps its blanks and line breaks
  | 'content' // verbatim text that cannot be read back
  | 'file' // as base64
  | 'list'
  | 'labels' // a map, edited as a list of names and values
  | 'object'; // edited as a list of at most one row

// Setting says how a field of the API's input is edited.
export interface Setting {
  kind: Kind;
  label: string;
  placeholder?: string; // the default; the value in effect replaces it
  hint?: string;
  required?: boolean;
  on?: boolean; // flag: its default is true
  options?: Record<string, string>; // choice: the labels of the values; '' is the default
  none?: string; // an empty list differs from the default, and is chosen under this label

  fields?: Record<string, Setting>; // of each row
  identity?: string; // the field by which a row is recognised after somebody else has changed it
  separator?: string; // lines: each is merged as a row, and recognised by its text before this character
  add?: string; // the label of the button that adds a row
  initial?: Record<string, string>; // the cells of a new row

  rare?: boolean; // in a row: it is folded away
  fixed?: boolean; // in a row: only a new row can have another value
  kinds?: string[]; // in a row: it applies only if the cell `kind` is one of these
}

type Maker = (label: string, placeholder?: string, more?: Partial<Setting>) => Setting;

const maker =
  (kind: Kind): Maker =>
  (label, placeholder, more) => ({ kind, label, placeholder, ...more });

export const text = maker('text');
export const number = maker('number');
export const limit = maker('limit');
export const cores = maker('cores');
export const password = maker('password');
export const command = maker('command');
export const lines = maker('lines');
export const map = maker('map');
export const headers = maker('headers');
export const verbatim = maker('verbatim');
export const content = maker('content');

export const flag = (label: string, more?: Partial<Setting>): Setting => ({ kind: 'flag', label, ...more });

export const choice = (label: string, options: Record<string, string>, more?: Partial<Setting>): Setting => ({
  kind: 'choice',
  label,
  options,
  ...more,
});

export const list = (label: string, fields: Record<string, Setting>, more: Partial<Setting>): Setting => ({
  kind: 'list',
  label,
  fields,
  ...more,
});

export const labels = (label: string, hint?: string): Setting => ({
  kind: 'labels',
  label,
  hint,
  fields: { name: text('Name of the label', 'team', { required: true }), value: text('Value of the label') },
  identity: 'name',
  add: 'Add a label',
});
