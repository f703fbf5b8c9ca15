import { Plus, SlidersHorizontal, Trash2 } from 'lucide-react';
import { createContext, type ReactNode, use, useId, useState } from 'react';
import { flushSync } from 'react-dom';
import { useConsole } from '../context';
import { bytes } from '../format';
import { Options } from '../parts/resource';
import { hidden, type Row } from './draft';
import type { Setting } from './setting';
import { toBase64 } from './upload';

export const ReadOnly = createContext(false);

interface ControlProps {
  name: string;
  setting: Setting;
  value: string;
  onChange: (value: string) => void;
  placeholder?: string;
  fixed?: boolean;
  invalid?: boolean;
  required?: boolean;
  autoFocus?: boolean;
}

const largestFile = 8 * 2 ** 20;

function FileControl({ name, setting, value, onChange }: ControlProps): ReactNode {
  const { say } = useConsole();
  const read = async (input: HTMLInputElement): Promise<void> => {
    const file = input.files?.[0];
    if (file && file.size <= largestFile) return onChange(toBase64(new Uint8Array(await file.arrayBuffer())));
    if (file) say(`The file has more than ${bytes(largestFile)}. Mount it with muster deploy.`, true);
    input.value = '';
  };
  return (
    <label className="field">
      <span>{setting.label}</span>
      {value ? (
        <button type="button" aria-label="Discard the chosen file" onClick={() => onChange('')}>
          Discard the chosen file
        </button>
      ) : (
        <input
          name={name}
          type="file"
          onChange={(e) => void read(e.target).catch(() => say('The file cannot be read.', true))}
        />
      )}
    </label>
  );
}

// Control edits a setting that is no list.
export function Control(props: ControlProps): ReactNode {
  const { name, setting, value, onChange } = props;
  const { kind, label, hint, on = false } = setting;
  const readOnly = use(ReadOnly) || props.fixed;
  const id = useId();
  if (kind === 'file') return !readOnly && <FileControl {...props} />;
  if (kind === 'flag') {
    return (
      <label className="settings-flag">
        <input
          name={name}
          type="checkbox"
          disabled={readOnly}
          checked={value ? !on : on}
          onChange={() => onChange(value ? '' : String(!on))}
        />
        {label}
      </label>
    );
  }
  const common = {
    id,
    name,
    value,
    'aria-describedby': hint && `${id}-hint`,
    'aria-invalid': props.invalid,
    required: props.required,
    autoFocus: props.autoFocus,
    onChange: (e: { target: { value: string } }) => onChange(e.target.value),
  };
  const typed = {
    ...common,
    readOnly,
    placeholder: props.placeholder || setting.placeholder,
    spellCheck: false,
    autoComplete: 'off',
    autoCapitalize: 'off',
  };
  return (
    <div className="field">
      <label htmlFor={id}>{label}</label>
      {kind === 'choice' ? (
        <select {...common} disabled={readOnly}>
          <Options of={Object.entries(setting.options!)} />
        </select>
      ) : kind === 'password' ? (
        <input {...typed} type="password" autoComplete="new-password" />
      ) : ['text', 'number', 'limit', 'cores'].includes(kind) ? (
        <input
          {...typed}
          inputMode={kind === 'number' ? 'numeric' : undefined}
          onFocus={(e) => props.autoFocus && kind === 'number' && e.target.select()}
        />
      ) : (
        <textarea {...typed} rows={Math.min(value.split('\n').length, 12)} />
      )}
      {hint && (
        <small id={`${id}-hint`} className="muted">
          {hint}
        </small>
      )}
    </div>
  );
}

interface RowProps {
  name: string;
  setting: Setting;
  row: Row;
  onChange: (row?: Row) => void; // without a row, it is removed
  omit?: string;
}

// namesRow reports whether the text of a cell can serve as the name of its row.
const namesRow = (cell: string, { kind, rare }: Setting): boolean =>
  cell !== 'kind' && !['content', 'file', 'password'].includes(kind) && !rare;

function RowEditor({ name, setting, row, onChange, omit }: RowProps): ReactNode {
  const readOnly = use(ReadOnly);
  const [open, setOpen] = useState(readOnly);
  const { cells, stored } = row;
  const fields = Object.entries(setting.fields!)
    .filter(([cell]) => `${name}.${cell}` !== omit)
    .filter(([, f]) => !f.kinds || f.kinds.includes(cells.kind!));
  const rare = fields.filter(([, field]) => field.rare);
  const unusual = rare.filter(
    ([cell, field]) => cells[cell] && cells[cell] !== field.placeholder && cells[cell] !== setting.initial?.[cell],
  );
  const title =
    (setting.kind !== 'object' && fields.map(([cell, field]) => namesRow(cell, field) && cells[cell]).find(Boolean)) ||
    'this row';
  const control = ([cell, field]: [string, Setting]): ReactNode => (
    <Control
      key={cell}
      name={`${name}.${cell}`}
      setting={field}
      value={cells[cell] ?? ''}
      placeholder={stored && ['content', 'password'].includes(field.kind) ? hidden : ''}
      fixed={stored && field.fixed}
      required={!stored && field.kind === 'password' && field.required}
      onChange={(value) => onChange({ ...row, cells: { ...cells, [cell]: value } })}
    />
  );
  return (
    <div
      className={rare.length > 0 ? 'settings-row' : 'settings-row plain'}
      role="group"
      aria-label={`${setting.label}: ${title}`}
    >
      <div className="settings-cells">{fields.filter(([, field]) => !field.rare).map(control)}</div>
      {!readOnly && (
        <div className="settings-buttons">
          {rare.length > 0 && (
            <button
              type="button"
              className="icon quiet"
              title="Options"
              aria-label={`Options of ${title}`}
              aria-expanded={open}
              onClick={() => setOpen(!open)}
            >
              <SlidersHorizontal />
            </button>
          )}
          <button
            type="button"
            className="icon quiet"
            title="Remove"
            aria-label={`Remove ${title}`}
            onClick={(e) => {
              if (e.detail > 1) return; // the first click of a double click has moved this row under the pointer
              e.currentTarget.closest('section')?.querySelector('button')?.focus();
              onChange();
            }}
          >
            <Trash2 />
          </button>
        </div>
      )}
      {open && rare.length > 0 && <div className="settings-options">{rare.map(control)}</div>}
      {!open && unusual.length > 0 && (
        <p>
          {unusual.map(([cell, field]) => (
            <span className="chip" key={cell}>
              {field.label}
              {field.kind !== 'flag' && cell !== 'logins' && (
                <>
                  : <bdi>{field.options?.[cells[cell]!] ?? cells[cell]}</bdi>
                </>
              )}
            </span>
          ))}
        </p>
      )}
    </div>
  );
}

interface ListProps {
  name: string;
  setting: Setting;
  rows: Row[];
  onChange: (rows: Row[]) => void;
  omit?: string; // the name of a control that the form shows in another place, such as checks.0.kind
}

export function Rows({ name, setting, rows, onChange, omit }: ListProps): ReactNode {
  return rows.map((row, k) => (
    <RowEditor
      key={row.key + rows.slice(0, k).filter((other) => other.key === row.key).length}
      name={`${name}.${k}`}
      setting={setting}
      row={row}
      omit={omit}
      onChange={(next) => onChange(rows.flatMap((other) => (other === row ? (next ?? []) : other)))}
    />
  ));
}

// focusControl moves the focus to the first control of a setting or a row.
export function focusControl(name: string): void {
  const selector = `.settings :is([name="${name}"], [name^="${name}."])`;
  document.querySelector<HTMLElement>(selector)?.focus();
}

let added = 0;

export function AddRow({ name, setting, rows, onChange }: ListProps): ReactNode {
  if (use(ReadOnly) || !setting.add) return null;
  const full = setting.kind === 'object' && rows.length > 0;
  const add = (): void => {
    flushSync(() => onChange([...rows, { cells: { ...setting.initial }, key: `new ${added++} ` }]));
    focusControl(`${name}.${rows.length}`);
  };
  return (
    <button type="button" aria-disabled={full} onClick={full ? undefined : add}>
      <Plus />
      {setting.add}
    </button>
  );
}

// List edits a list in a dialog.
export function List(list: ListProps): ReactNode {
  return (
    <section className="settings dialog-list">
      <div className="row card-head">
        <div>
          <h3>{list.setting.label}</h3>
          {list.setting.hint && <small className="muted">{list.setting.hint}</small>}
        </div>
        <AddRow {...list} />
      </div>
      <Rows {...list} />
    </section>
  );
}
