import { type ReactNode, use } from 'react';
import { Card } from '../parts/card';
import { type Name, settings } from './catalog';
import { AddRow, Control, ReadOnly, Rows } from './controls';
import { type Draft, type Drafts, type Edit, type Edits, formatValue, rowsOf, type Values } from './draft';
import { flag } from './setting';

export interface Form {
  stored: Drafts;
  edits: Edits;
  effective: Values;
  invalid?: Name;
  setEdit: (name: Name, edit?: Edit) => void;
}

interface Props {
  form: Form;
  name: Name;
}

function bindDraft({ form, name }: Props): [Draft, (to: Draft) => void] {
  const { from, to } = form.edits[name] ?? { from: form.stored[name], to: form.stored[name] };
  return [to, (next) => form.setEdit(name, { from, to: next })];
}

function Conflict({ form, name }: Props): ReactNode {
  const conflict = form.edits[name]?.conflict;
  if (!conflict) return null;
  const choose = (to: Draft): void => form.setEdit(name, { from: form.stored[name], to });
  return (
    <div className="row settings-conflict" role="alert">
      <span>
        Somebody else has changed <bdi>{conflict.changes.join(', and ')}</bdi>.
      </span>
      <button type="button" className="small" onClick={() => choose(conflict.usingTheirs)}>
        Use theirs
      </button>
      <button type="button" className="small" onClick={() => choose(conflict.keepingMine)}>
        Keep mine
      </button>
    </div>
  );
}

// None chooses between the default and an empty list, while the setting has no entries.
function None(props: Props): ReactNode {
  const [draft, setDraft] = bindDraft(props);
  const { none, fields } = settings[props.name];
  if (!none || draft?.length) return null;
  const empty = fields ? [] : '';
  return (
    <Control
      name={`${props.name}-none`}
      setting={flag(none)}
      value={draft === null ? 'true' : ''}
      onChange={(on) => setDraft(on ? null : empty)}
    />
  );
}

function Single(props: Props): ReactNode {
  const { form, name } = props;
  const setting = settings[name];
  const [draft, setDraft] = bindDraft(props);
  if (use(ReadOnly) && name === 'env') return null;
  const whole = ['command', 'content', 'flag'].includes(setting.kind);
  const byDefault = form.stored[name] === '' ? formatValue(setting, form.effective[name]) : '';
  return (
    <div className={whole ? 'whole' : undefined} data-edited={form.edits[name] && ''}>
      <Control
        name={name}
        setting={setting}
        value={(draft as string | null) ?? ''}
        placeholder={draft === null ? 'None' : byDefault}
        invalid={form.invalid === name}
        onChange={setDraft}
      />
      <None {...props} />
      <Conflict {...props} />
    </div>
  );
}

// SettingsCard edits some settings, of which only the first may be a list.
export function SettingsCard({ form, title, names }: { form: Form; title: string; names: Name[] }): ReactNode {
  const singles = names.filter((name) => !settings[name].fields);
  const fields = singles.length > 0 && (
    <div className="settings-fields">
      {singles.map((name) => (
        <Single key={name} form={form} name={name} />
      ))}
    </div>
  );
  const name = names[0]!;
  const setting = settings[name];
  if (!setting.fields) return <Card title={title}>{fields}</Card>;

  const [draft, onChange] = bindDraft({ form, name });
  const list = { name, setting, rows: rowsOf(draft), onChange };
  if (!setting.add && list.rows.length === 0 && !form.edits[name]) return null;
  const defaults = name === 'checks' && draft?.length === 0 && !form.edits[name] && (form.effective.checks as Values[]);
  return (
    <Card title={setting.label} hint={setting.hint} actions={<AddRow {...list} />}>
      <Conflict form={form} name={name} />
      <Rows {...list} />
      {defaults &&
        defaults.map((check) => (
          <p key={String(check.name)}>
            Default:{' '}
            {check.command ? (
              <code>{formatValue(settings.command, check.command)}</code>
            ) : (
              'a TCP connection to its port'
            )}
            , every {String(check.interval)}
          </p>
        ))}
      <None form={form} name={name} />
      {fields}
    </Card>
  );
}
