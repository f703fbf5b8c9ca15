// An operation on its way from a page to the API page. It is not in the address, so no link can prepare a mutation.
export interface Handed {
  query: string;
  variables: string;
}

let handed: Handed | undefined;

export function handOver(operation: Handed | undefined): void {
  handed = operation;
}

export const handedOver = (): Handed | undefined => handed;
