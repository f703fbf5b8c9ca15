// Operation is a GraphQL operation with the type of its result and of its variables.
export interface Operation<Result, Variables> {
  text: string;
  past: string | null; // the same below stateAt, with the further variable `at`
  role: string;
  durations?: string[]; // their paths in the variables, such as input.checks.interval
  types?: [Result, Variables]; // never set
}
