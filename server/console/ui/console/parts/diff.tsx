import type { ReactNode } from 'react';
import { word } from '../format';
import type { SettingChangeFragment as Change } from '../operations';
import { names, settings } from '../settings/catalog';

const otherLabels: Record<string, string> = { host: 'Domain', publish: 'Forwarded port', desired: 'State' };

function labelOf(field: string): string {
  const name = names.find((known) => known === field);
  if (name) return settings[name].label;
  return otherLabels[field] ?? field.replace(/^env\./, 'Variable ').replace(/^secret\./, 'Secret ');
}

// entriesOf returns what a change removes and adds. Of a list, these are the entries that differ.
function entriesOf({ field, from, to }: Change): [string[], string[]] {
  if (field === 'desired') return [[word(from)], [word(to)]];
  if (/^(env|secret)\./.test(field)) return to ? [[], [from ? 'new value' : 'added']] : [['removed'], []];
  const isList = names.some((name) => name === field && settings[name].kind === 'list') && !/["']/.test(from + to);
  const split = (text: string): string[] => (isList ? text.split('; ') : [text]).filter(Boolean);
  const [before, after] = [split(from), split(to)];
  const removed = before.filter((entry) => !after.includes(entry));
  const added = after.filter((entry) => !before.includes(entry));
  return removed.length + added.length > 0 ? [removed, added] : [before, after];
}

// describeEntry words a row that the server has written as NAME=VALUE pairs. Beyond its first pair, it omits those that
// its other version has too.
function describeEntry(field: string, entry: string, other = ''): string {
  if (field === 'init') return settings.init.options![entry] ?? entry;
  if (field === 'mountFiles') return entry.replace(/^([0-9a-f]{6})[0-9a-f]*:([^;]*)$/, '$2 (version $1)');
  const name = names.find((known) => known === (field === 'publish' ? 'ports' : field));
  const fields = name && settings[name].fields;
  const pairs = entry.split(' ');
  if (!fields || !pairs.every((pair) => /^\w+=[^"'=]+$/.test(pair))) return entry;
  const shared = other.split(' ');
  const describePair = (pair: string): string => {
    const [cell = '', value = ''] = pair.split('=');
    const { label = cell, kind, options } = fields[cell] ?? {};
    return kind === 'flag' ? label : `${label}: ${options?.[value] ?? value}`;
  };
  return pairs
    .filter((pair, k) => k === 0 || !shared.includes(pair))
    .map(describePair)
    .join(' · ');
}

// FieldChanges shows changed settings under the labels of the form, with their old and new values.
export function FieldChanges({ changes }: { changes: Change[] }): ReactNode {
  if (changes.length === 0) return null;
  return (
    <dl className="app-diff">
      {changes.map((change, k) => {
        const [removed, added] = entriesOf(change);
        const replaces = removed.length === 1 && added.length === 1;
        return (
          <div key={k} data-field={change.field}>
            <dt>
              <bdi>{labelOf(change.field)}</bdi>
            </dt>
            <dd className={replaces ? 'app-replaced' : undefined}>
              {removed.map((text, n) => (
                <del key={n}>
                  <bdi>{describeEntry(change.field, text, replaces ? added[0] : '')}</bdi>
                </del>
              ))}
              {added.map((text, n) => (
                <ins key={n}>
                  <bdi>{describeEntry(change.field, text, replaces ? removed[0] : '')}</bdi>
                </ins>
              ))}
            </dd>
          </div>
        );
      })}
    </dl>
  );
}
