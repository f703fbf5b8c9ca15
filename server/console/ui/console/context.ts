import { createContext, type ReactNode, use, useSyncExternalStore } from 'react';
import type { Client } from './client';
import type { Cluster } from './cluster';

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

// useMay reports whether the session has a role. With `whole`, it must not be limited to some nodes either.
export function useMay(role: string, whole = false): boolean {
  const { session } = useConsole().client;
  return ranks.indexOf(session.role) >= ranks.indexOf(role) && !(whole && session.nodes.length > 0);
}
