import { CodeXml } from 'lucide-react';
import { type ReactNode, useEffect } from 'react';
import type { Operation } from '../operation';
import { useConsole } from '../context';
import { sentence } from '../format';
import { handOver } from '../handover';
import type { Loaded } from '../query';
import { href } from '../route';
import { Code } from './copy';
import { Ask } from './dialog';

// Source is how to get what a page shows without the console.
export interface Source {
  op: Operation<unknown, unknown>;
  variables?: object;
  command: string;
}

interface Props {
  title: string;
  above?: ReactNode; // leads to the list that the page belongs to
  beside?: ReactNode;
  below?: ReactNode; // a line below the title
  actions?: ReactNode;
  source?: Source;
  children?: ReactNode;
}

export function Page({ title, above, beside, below, actions, source, children }: Props): ReactNode {
  const { show } = useConsole();
  useEffect(() => {
    document.title = `${title} · muster`;
  }, [title]);
  return (
    <>
      <div className="row title">
        {above && <p className="muted above">{above}</p>}
        <div className="row">
          <h1>
            <bdi>{title}</bdi>
          </h1>
          {beside}
        </div>
        <div className="row actions">
          {actions}
          {source && (
            <button
              className="icon quiet source"
              title="As a query or command"
              onClick={() => show(<SourceDialog {...source} />)}
            >
              <CodeXml />
              <span className="unseen">As a query or command</span>
            </button>
          )}
        </div>
        {below && <div className="muted below">{below}</div>}
      </div>
      {children}
    </>
  );
}

function SourceDialog({ op, variables, command }: Source): ReactNode {
  const { at } = useConsole();
  const past = at && op.past;
  const query = past || op.text;
  const given = JSON.stringify({ ...variables, ...(past && { at }) }, null, 2);
  const open = (): void => {
    handOver({ query, variables: given });
    location.assign(href('api'));
  };
  return (
    <Ask title="This page without the console" submit="Open in the API page" leave="Close" onSubmit={open}>
      <h3>As a command{at && ', which shows the present'}</h3>
      <Code text={command} />
      <h3>As a query</h3>
      <Code text={query} what="the query" />
      {given !== '{}' && <Code text={given} what="the variables" />}
    </Ask>
  );
}

// Facts lists the properties of an object that it has.
export function Facts({ of }: { of: Record<string, ReactNode> }): ReactNode {
  return (
    <dl className="facts">
      {Object.entries(of).map(
        ([name, value]) =>
          Boolean(value) && (
            <div key={name}>
              <dt>{name}</dt>
              <dd>{typeof value === 'string' ? <bdi>{value}</bdi> : value}</dd>
            </div>
          ),
      )}
    </dl>
  );
}

export function Labels({ of }: { of: Record<string, string> }): ReactNode {
  const labels = Object.entries(of);
  if (labels.length === 0) return 'none';
  return labels.map(([name, value]) => (
    <span className="chip" key={name}>
      <bdi>{name}</bdi>=<bdi>{value}</bdi>
    </span>
  ));
}

// Trouble shows that a query has no result yet, or has failed.
export function Trouble({ of }: { of: Loaded<unknown> }): ReactNode {
  if (of.error) return <p className="error">{sentence(of.error)}</p>;
  return of.data === undefined && <p className="muted">Loading…</p>;
}
