// The overview, from which lists are drawn, has no labels. So a list asks the server for the labels of the rows that it
// shows, and for the objects that match a selector.
import { useMemo } from 'react';
import type { Update } from './cluster';
import type { Kind, Line } from './line';
import type { Operation } from './operation';
import { InstancesWithLabels, NodesWithLabels, ServicesWithLabels } from './operations';
import { about, type Loaded, useLastResult, useList } from './query';

export type Labels = Record<string, string>;

export interface Search {
  words: string[]; // in lower case
  selector?: Labels; // undefined if there is no word such as team=shop
}

// parseSearch splits what the user has typed into a filter. Labels keep their case, and may be separated by commas.
export function parseSearch(typed: string): Search {
  const terms = typed
    .replace(/\s*=\s*/g, '=')
    .split(/\s+|,(?=\s*[^\s,=]+=)/)
    .filter(Boolean);
  const isLabel = (term: string): boolean => term.indexOf('=') > 0;
  const labels = terms.filter(isLabel).map((term) => term.split(/=(.*)/, 2) as [string, string]);
  return {
    words: terms.filter((term) => !isLabel(term)).map((term) => term.toLowerCase()),
    selector: labels.length > 0 ? Object.fromEntries(labels) : undefined,
  };
}

const selections = { NODE: NodesWithLabels, INSTANCE: InstancesWithLabels, SERVICE: ServicesWithLabels };

export const hasLabels = (kind: Kind): kind is keyof typeof selections => kind in selections;

// Replicas have the labels of their app.
const mayRelabel = (kind: Kind, change: Update['changes'][number]): boolean => [kind, 'APP'].includes(change.kind);

// useSelected returns the ids of the objects that have all labels of a selector. It asks nothing without a selector.
export function useSelected(kind: Kind, selector?: Labels): Loaded<Set<string>> {
  const op = (hasLabels(kind) ? selections[kind] : NodesWithLabels) as typeof NodesWithLabels;
  const { data, error } = useList(
    op,
    { labels: selector ?? {} },
    {
      concerns: ({ changes }) => Boolean(selector) && changes.some((change) => mayRelabel(kind, change)),
      pages: selector && hasLabels(kind) ? Infinity : 0,
    },
  );
  return useMemo(() => ({ data: data && new Set(data.map(({ id }) => id)), error }), [data, error]);
}

type Labelled = Record<string, { id: string; labels: Labels } | null>;

// queryFor returns a query with one field for each of some objects, under the name of the variable with its id.
function queryFor(kind: Kind, names: string[]): Operation<Labelled, Record<string, string>> {
  const variables = names.map((name) => `$${name}: ID!`).join(', ');
  const fields = names.map((name) => `${name}: ${kind.toLowerCase()}(id: $${name}) { id labels }`).join(' ');
  return {
    text: `query Labels(${variables}) { ${fields} }`,
    past: `query Labels($at: Time!, ${variables}) { stateAt(time: $at) { ${fields} } }`,
    role: 'VIEWER',
  };
}

// useLabels returns the labels of a page of objects by their ids. It leaves out the objects that have none.
export function useLabels(kind: Kind, shown: Line[]): Map<string, Labels> {
  const lines = hasLabels(kind) ? shown : [];
  const variables = Object.fromEntries(lines.map(({ id }, k) => [`id${k}`, id]));
  const op = lines.length > 0 ? queryFor(kind, Object.keys(variables)) : undefined;
  const { data } = useLastResult(op, variables, about(...lines.flatMap(({ id, appId }) => [id, appId])));
  return useMemo(() => {
    const labelled = Object.values(data ?? {}).filter((object) => object && Object.keys(object.labels).length > 0);
    return new Map(labelled.map((object) => [object!.id, object!.labels]));
  }, [data]);
}
