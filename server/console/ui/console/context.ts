import { createContext, type ReactNode, use, useSyncExternalStore } from 'react';
import type { Client } from './client';
import type { Cluster } from './cluster';
import { fieldOf } from './mutation';

export interface Console {
  client: Client;
  cluster: Cluster; // of the time that the pages show
  present: Cluster;
  at?: string; // that time, if it is in the past
  show: (dialog: ReactNode) => void; // null closes the dialog
  say: (message: string, failed?: boolean) => void;
}

export const ConsoleContext = createContext<Console | null>(null);

export const useConsole = (): Console => use(ConsoleContext)!;

// useVersion draws the caller again when a cluster has changed.
export const useVersion = (cluster: Cluster): number => useSyncExternalStore(cluster.subscribe, () => cluster.version);

// useCluster returns the cluster that the pages show, and draws the caller again when it has changed.
export function useCluster(): Cluster {
  const { cluster } = useConsole();
  useVersion(cluster);
  return cluster;
}

const ranks = ['VIEWER', 'OPERATOR', 'ADMIN'];

// rankFor returns the lowest rank with an access level. An OPERATOR may do what a NODE or a REGISTRAR may.
function rankFor(access: string): number {
  return ranks.indexOf(ranks.find((role) => access.endsWith(role)) ?? 'OPERATOR');
}

// useMay reports whether the session has a role. With `whole`, it must not be limited to some nodes either.
// The key of a project counts as an OPERATOR, unless the text of an operation is given that is closed to it.
export function useMay(role: string, whole = false, operation?: string): boolean {
  const { session } = useConsole().client;
  if (session.deployer) return role !== 'ADMIN' && (!operation || isOpenTo(session, operation));
  return ranks.indexOf(session.role) >= rankFor(role) && !(whole && session.nodes.length > 0);
}

// isOpenTo reports false if the session is for one project, and the server would refuse it an operation.
export function isOpenTo({ deployer }: Client['session'], operation: string): boolean {
  return !deployer || deployer.operations.includes(fieldOf(operation));
}
