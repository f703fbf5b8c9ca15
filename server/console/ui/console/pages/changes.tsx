import type { ReactNode } from 'react';
import { useConsole } from '../context';
import { word } from '../format';
import { type ChangeKind, Differences, Timeline as TimelineOp, type TimelineFilter } from '../operations';
import { WhoCan } from '../parts/action';
import { Page, Trouble } from '../parts/page';
import { Options, SearchBox } from '../parts/resource';
import { Sections } from '../parts/sections';
import { Table } from '../parts/table';
import { Changed, Timeline } from '../parts/timeline';
import { useList } from '../query';
import { setParam, useRoute, useTypedParam } from '../route';

const choices: Record<string, [string, TimelineFilter]> = {
  '': ['Changes and audit', {}],
  changes: ['Changes', { audit: false }],
  audit: ['Audit', { changes: false }],
  ...Object.fromEntries(
    Object.entries<ChangeKind[]>({
      Apps: ['APP', 'RELEASE'],
      Projects: ['PROJECT', 'PROJECT_VERSION', 'PROJECT_MOVE', 'PROJECT_VARIABLE', 'PROJECT_COPY'],
      Updates: ['REHEARSAL', 'PROJECT_FOLLOWING'],
      Domains: ['HOST', 'CERTIFICATE'],
      Jobs: ['JOB', 'JOB_RUN'],
      Secrets: ['SECRET'],
      Nodes: ['NODE'],
      Instances: ['INSTANCE'],
      Services: ['SERVICE', 'MAINTENANCE'],
      Volumes: ['VOLUME', 'VOLUME_JOB'],
      Images: ['IMAGE'],
      Entries: ['REGISTRATION'],
      Conditions: ['CLUSTER'],
    }).map(([title, kinds]) => [title.toLowerCase(), [title, { kinds }]]),
  ),
};

export function ChangesPage(): ReactNode {
  const { at } = useConsole();
  const { params } = useRoute();
  const [show, text] = [params.get('show') ?? '', params.get('text') ?? ''];
  const [typed, setTyped] = useTypedParam('text');
  const filter = { ...choices[show]?.[1], text: text || undefined };
  const timeline = (
    <>
      <div className="row tools">
        <select aria-label="Show" value={show} onChange={(e) => setParam('show', e.target.value)}>
          <Options of={Object.entries(choices).map(([value, [title]]) => [value, title])} />
        </select>
        <SearchBox label="Search" placeholder="Search names, states and reasons" value={typed} onChange={setTyped} />
        <WhoCan role="ADMIN" what="see the audit log" />
      </div>
      <Timeline filter={filter} />
    </>
  );
  return (
    <Page
      title="Changes"
      source={{
        op: TimelineOp,
        variables: { filter: { ...filter, until: at }, first: 25 },
        command: show === 'audit' ? 'muster audit' : 'muster watch',
      }}
    >
      {at ? <Sections label="View" parts={{ Timeline: timeline, Differences: <Difference from={at} /> }} /> : timeline}
    </Page>
  );
}

// Difference lists what is different now.
function Difference({ from }: { from: string }): ReactNode {
  const pages = useList(Differences, { from });
  return (
    <>
      <p className="muted">What is different now, compared with that time.</p>
      <Trouble of={pages} />
      <Table
        label="differences"
        rows={pages.data}
        id={(e) => e.cursor}
        more={pages.more}
        empty="Nothing is different."
        columns={[
          { title: 'Object', cell: ({ node }) => <Changed of={(node.after ?? node.before)!} /> },
          { title: 'Difference', cell: ({ node }) => word(node.kind) },
          {
            title: 'Fields',
            long: true,
            cell: ({ node }) =>
              node.fields.map((f) => (
                <div key={f.field} className="clamp">
                  <span className="muted">{f.field}: </span>
                  <bdi>{f.from || 'none'}</bdi> → <bdi>{f.to || 'none'}</bdi>
                </div>
              )),
          },
        ]}
      />
    </>
  );
}
