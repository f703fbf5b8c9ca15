import { createContext, type ReactNode, use } from 'react';
import { CopyNames } from '../operations';
import { ofKinds, useList } from '../query';

const Context = createContext(new Map<string, string>());

// useOriginals returns the name of the original for each project that is a copy.
export const useOriginals = (): Map<string, string> => use(Context);

// Originals loads them once for all pages.
export function Originals({ children }: { children: ReactNode }): ReactNode {
  const { data = [] } = useList(CopyNames, {}, { concerns: ofKinds('PROJECT_COPY'), pages: Infinity });
  const originals = new Map(data.flatMap(({ name, copy }) => (copy ? [[name, copy.copyOf]] : [])));
  return <Context value={originals}>{children}</Context>;
}

// CopyMark follows the name of a project or of one of its apps.
export function CopyMark({ project }: { project: string }): ReactNode {
  const original = useOriginals().get(project.toLowerCase());
  return original && <small className="muted"> · Copy of {original}</small>;
}
