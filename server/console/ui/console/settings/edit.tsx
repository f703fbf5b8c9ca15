// How every dialog edits an object, so that it changes only what the user has changed.
import { type ReactNode, useState } from 'react';
import { Refusal } from '../../session';
import { Control, List } from './controls';
import { type Fields, makeDraft, rowsOf, type Values } from './draft';
import { changesOf } from './input';
import { mergeFields } from './merge';
import type { Setting } from './setting';

interface Subject<Stored> {
  of: Stored; // as the page has shown it, or the defaults of a new object
  read?: () => Promise<Stored | null | undefined>; // returns it as it is now; absent for a new object
  fields: Record<string, Setting>;
}

export interface Form<Draft> {
  fields: Record<string, Setting>;
  draft: Draft;
  setDraft: (draft: Draft) => void;
  submit: () => Promise<ReactNode>;
}

const attempts = 3;

// useDraft holds the form of an object. To submit, it reads the object again, and applies the user's edits to that.
// `save` must send the version of `present` as ifVersion: if the server refuses that version, the hook starts over.
//
// If somebody else has changed a field that the user has edited too, nothing is saved. The form then shows the present
// object with the user's input, and the next submission replaces the other change.
export function useDraft<Stored, Draft extends object>(
  { of, read, fields }: Subject<Stored>,
  draftOf: (stored: Stored) => Draft,
  save: (draft: Draft, present: Stored) => Promise<ReactNode>,
): Form<Draft> {
  const [from, setFrom] = useState(() => draftOf(of));
  const [draft, setDraft] = useState(from);
  const submit = async (attempt = 1): Promise<ReactNode> => {
    if (!read) return save(draft, of);
    const present = await read();
    if (!present) throw new Error('this no longer exists, so nothing was saved');
    const theirs = draftOf(present);
    const conflicts: string[] = [];
    const merged = mergeFields(fields, { from, mine: draft, theirs }, { winner: 'mine', conflicts });
    if (conflicts.length > 0) {
      setFrom(theirs);
      setDraft(merged);
      throw new Error(`somebody else has changed ${conflicts.join(', and ')}. Submit again to use your input instead`);
    }
    return save(merged, present).catch((cause: unknown) => {
      const isOutdated = cause instanceof Refusal && String(cause.details.field).endsWith('ifVersion');
      if (isOutdated && attempt < attempts) return submit(attempt + 1);
      throw cause;
    });
  };
  return { fields, draft, setDraft, submit: () => submit() };
}

// useEdit is useDraft for a form that `fields` describes completely. `valuesOf` returns their values, if these are not
// the fields of the object. `save` gets only the values that the user has changed.
export function useEdit<Stored extends object>(
  subject: Subject<Stored> & { valuesOf?: (stored: Stored) => object },
  save: (changes: Values, present: Stored) => Promise<ReactNode>,
): Form<Fields> {
  const draftOf = (stored: Stored): Fields => {
    const values = (subject.valuesOf?.(stored) ?? stored) as Values;
    return Object.fromEntries(Object.entries(subject.fields).map(([name, f]) => [name, makeDraft(f, values[name])]));
  };
  return useDraft(subject, draftOf, async (draft, present) =>
    save(changesOf(subject.fields, draftOf(present), draft), present),
  );
}

// Controls shows some fields of a form side by side. With autoFocus, the first one gets the focus.
export function Controls(props: { form: Form<Fields>; names: string[]; autoFocus?: boolean }): ReactNode {
  const { fields, draft, setDraft } = props.form;
  return (
    <div className="fields">
      {props.names.map((name, index) => {
        const setting = fields[name]!;
        const common = { name, setting, onChange: (to: Fields[string]) => setDraft({ ...draft, [name]: to }) };
        if (setting.fields) return <List key={name} {...common} rows={rowsOf(draft[name])} />;
        const marks = { required: setting.required, autoFocus: props.autoFocus && index === 0 };
        return <Control key={name} {...common} {...marks} value={(draft[name] as string | undefined) ?? ''} />;
      })}
    </div>
  );
}
