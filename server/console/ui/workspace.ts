import type { Storage } from '@graphiql/toolkit';

// The tabs and the history of the playground. They can have passwords, so they belong to one access key: a sign-out
// deletes them, and so does a sign-in with another key.
const ownerPlace = 'muster:playground';

const storedNames = (): string[] => Object.keys(localStorage).filter((name) => name.startsWith('graphiql:'));

export function deleteWorkspace(): void {
  for (const name of [...storedNames(), ownerPlace]) localStorage.removeItem(name);
}

// openWorkspace returns the storage for the editor of an access key. It ignores writes after the workspace was deleted,
// because GraphiQL stores its tabs with a delay.
export function openWorkspace(keyId: string): Storage {
  const owner = localStorage.getItem(ownerPlace) ?? keyId;
  if (owner !== keyId) deleteWorkspace();
  localStorage.setItem(ownerPlace, keyId);
  const isOpen = (): boolean => localStorage.getItem(ownerPlace) === keyId;
  return {
    getItem: (name: string) => (isOpen() ? localStorage.getItem(name) : null),
    setItem: (name: string, value: string) => isOpen() && localStorage.setItem(name, value),
    removeItem: (name: string) => isOpen() && localStorage.removeItem(name),
    clear: () => storedNames().forEach((name) => localStorage.removeItem(name)),
    get length() {
      return storedNames().length;
    },
  };
}
