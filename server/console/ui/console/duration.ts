// The API reads a duration without a unit as seconds. A person who types 30 rarely means that, so the console asks for
// the unit. The schema says which variables are durations, so no form has to.

// MissingUnit is a duration that is only a number.
export class MissingUnit extends Error {
  constructor(
    readonly path: string[], // in the variables
    number: string,
  ) {
    super(`add a unit to “${number}”, such as ${number}s, ${number}m or ${number}h`);
  }
}

function valuesAt(value: unknown, [name, ...rest]: string[]): unknown[] {
  if (Array.isArray(value)) return value.flatMap((element) => valuesAt(element, name ? [name, ...rest] : []));
  if (!name) return [value];
  return value ? valuesAt((value as Record<string, unknown>)[name], rest) : [];
}

// requireUnits throws MissingUnit for the first duration in some variables that is a number other than 0.
export function requireUnits(variables: unknown, durations: string[] = []): void {
  for (const path of durations.map((text) => text.split('.'))) {
    const number = valuesAt(variables, path).find((value) => typeof value === 'string' && Number(value) > 0);
    if (number) throw new MissingUnit(path, (number as string).trim());
  }
}
