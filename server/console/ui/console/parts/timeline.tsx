import type { ReactNode } from 'react';
import { useConsole } from '../context';
import { word } from '../format';
import { type EntryFragment, Timeline as TimelineOp, type TimelineFilter, type TimelineQuery } from '../operations';
import { inPastTense, prose } from '../prose';
import { about, useList } from '../query';
import { Trouble } from './page';
import { Name } from './state';
import { type Column, Table } from './table';
import { Time } from './time';

type Edge = NonNullable<TimelineQuery['timeline']>['nodes'][number];
type Change = NonNullable<Edge['node']['change']>;

const nouns: Record<string, string> = { CLUSTER: 'condition', REGISTRATION: 'entry' };

// Changed names the object of a change.
export function Changed({ of }: { of: EntryFragment }): ReactNode {
  const { cluster } = useConsole();
  const name = of.objectName.replace(new RegExp(`^${of.kind.replaceAll('_', '.')}:`, 'i'), '');
  if (of.kind === 'ALERT_MESSAGE') return <span className="muted">alert message</span>; // its id tells a reader nothing
  if (of.kind === 'RELEASE') {
    const [app = '', number] = of.objectId.split('/');
    return (
      <>
        <span className="muted">release {number} of </span>
        <Name kind="APP" id={app} name={cluster.lines.APP.get(app)?.name} />
      </>
    );
  }
  return (
    <>
      <span className="muted">{nouns[of.kind] ?? word(of.kind).toLowerCase()} </span>
      <Name kind={of.kind} id={['NODE', 'PROJECT'].includes(of.kind) ? name : of.objectId} name={name} />
    </>
  );
}

const isResolved = (change?: EntryFragment | null): boolean => change?.kind === 'PROBLEM' && change.deleted;

function transition(change: Change): string {
  const { deleted, status, previousStatus } = change;
  if (isResolved(change)) return 'Resolved';
  if (deleted) return 'Deleted';
  if (status === 'RUNNING' && change.service?.reportedHealth === 'UNHEALTHY') return 'Failing';
  if (status === previousStatus) return status ? word(status) : 'Changed';
  return previousStatus ? `${word(previousStatus)} → ${word(status).toLowerCase()}` : word(status);
}

// reasonOf adds the cause to the beginning of a problem, whose reason only says what is wrong.
function reasonOf({ reason, problem, deleted }: Change): string {
  const cause = deleted ? undefined : problem?.because.find((text) => !reason.includes(text));
  return cause ? `${reason}: ${cause}` : reason;
}

function outcome({ action, outcome, count }: NonNullable<Edge['node']['audit']>): ReactNode {
  return (
    <>
      <code>{action}</code>
      {outcome !== 'DONE' && ` · refused: ${word(outcome).toLowerCase()}`}
      {count > 1 && ` · ${count} times`}
    </>
  );
}

const columns: Column<Edge>[] = [
  { title: 'Time', cell: ({ node }) => <Time at={node.at} /> },
  {
    title: 'Object',
    cell: ({ node: { change, audit } }) =>
      change ? (
        <Changed of={change} />
      ) : (
        <>
          <span className="muted">audit </span>
          <bdi className="name">{audit?.target}</bdi>
        </>
      ),
  },
  { title: 'What', cell: ({ node: { change, audit } }) => (change ? transition(change) : audit && outcome(audit)) },
  { title: 'By', cell: ({ node }) => <bdi className="name">{node.change?.actor ?? node.audit?.name}</bdi> },
  {
    title: 'Reason',
    long: true,
    cell: ({ node }) => {
      const reason = node.change ? reasonOf(node.change) : node.audit?.reason;
      return (
        reason && <bdi className="clamp">{isResolved(node.change) ? inPastTense(prose(reason)) : prose(reason)}</bdi>
      );
    },
  },
];

interface Props {
  filter: TimelineFilter;
  first?: number;
  empty?: string;
  logId?: string; // the id in the change log of the object that the filter names
}

// Timeline lists changes and audit entries up to the time that the pages show, newest first.
export function Timeline({ filter, first = 25, empty = 'The log has no such changes.', logId }: Props): ReactNode {
  const { at } = useConsole();
  const entries = useList(
    TimelineOp,
    { filter: { ...filter, until: at }, first },
    {
      concerns: logId ? about(logId) : (update) => update.changes.length > 0 || update.accessChanged,
    },
  );
  const id = ({ node, cursor }: Edge): string => (node.change ? `change-${node.change.revision}` : cursor);
  return (
    <>
      <Trouble of={entries} />
      <Table label="changes" columns={columns} rows={entries.data} id={id} empty={empty} more={entries.more} />
    </>
  );
}
