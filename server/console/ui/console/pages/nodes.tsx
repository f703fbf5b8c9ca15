import { Plus } from 'lucide-react';
import type { ReactNode } from 'react';
import { base } from '../../session';
import { useConsole } from '../context';
import {
  Authorities,
  CreateJoinToken,
  ForgetNode,
  NodeList,
  RemovedNodes,
  type RemovedNodesQuery,
} from '../operations';
import { Action, Opens, WhoCan } from '../parts/action';
import { Code } from '../parts/copy';
import { Ask, Field, textOf } from '../parts/dialog';
import { Lines } from '../parts/lines';
import { Page } from '../parts/page';
import { Sections } from '../parts/sections';
import { Servers } from '../parts/servers';
import { Name } from '../parts/state';
import { type Column, Table } from '../parts/table';
import { Ago } from '../parts/time';
import { type NodeOf, ofKinds, useList, useQuery } from '../query';

export function NodesPage(): ReactNode {
  const { at, client } = useConsole();
  const removed = useList(RemovedNodes, {}, { concerns: ofKinds('NODE') });
  return (
    <Page
      title="Nodes"
      below="The capacity that is reserved on each node. An overcommitted node offers more cores than it has."
      source={{ op: NodeList, command: 'muster node list' }}
      actions={<AddNode look="primary" />}
    >
      <Sections
        label="Kind"
        parts={{
          Nodes: <Lines kind="NODE" noun="node" empty="No node has joined yet." />,
          Removed: Boolean(removed.data?.length) && (
            <>
              <p className="muted">No machine can join under one of these names until you forget its node.</p>
              <Table
                label="removed nodes"
                columns={removedColumns}
                rows={removed.data}
                id={(n) => n.uid}
                more={removed.more}
              />
            </>
          ),
          Servers: !at && !client.session.deployer && <Servers />,
        }}
      />
    </Page>
  );
}

const removedColumns: Column<NodeOf<RemovedNodesQuery>>[] = [
  { title: 'Name', cell: (n) => <Name kind="NODE" id={n.id} /> },
  { title: 'Removed', cell: (n) => <Ago at={n.statusSince} /> },
  { title: 'Reason', long: true, cell: (n) => <bdi>{n.statusReason}</bdi> },
  {
    title: 'Actions',
    cell: (n) => <Action label="Forget" about={n.id} look="small" op={ForgetNode} variables={{ id: n.uid }} asks />,
  },
];

export function AddNode({ look }: { look?: 'primary' }): ReactNode {
  return (
    <>
      <Opens label="Add a node" icon={Plus} role="ADMIN" look={look} dialog={() => <JoinDialog />} />
      <WhoCan role="ADMIN" what="add nodes" />
    </>
  );
}

export function JoinDialog(): ReactNode {
  const { client } = useConsole();
  const authorities = useQuery(Authorities, {}).data?.certificateAuthorities;
  const local = /^(localhost|127\.|\[::1\])/.test(base.hostname);
  const direct = !local && base.pathname === '/';
  const submit = async (form: FormData): Promise<ReactNode> => {
    const { createJoinToken } = await client.run(CreateJoinToken, {});
    if (!createJoinToken?.text) throw new Error('the answer with the first token was lost: create another line');
    return (
      <Ask key="line" title="Run this on the new machine, as root">
        <Code text={`muster agent --join ${createJoinToken.text}@${textOf(form, 'host')}`} />
        <p>It works once, within an hour, and is shown only now. The node appears in the list when it has joined.</p>
        <p>If muster is not installed there, this installs it over ssh and joins:</p>
        <Code text="muster machine add root@HOST" />
      </Ask>
    );
  };
  // A server that listens only on loopback has no TLS, so its tokens lack the authority that it will have afterwards.
  if (local && authorities?.length === 0) {
    return (
      <Ask title="Add a node">
        <p>Other machines cannot reach this server. Set an address that they reach, and restart the server:</p>
        <Code text="echo MUSTER_LISTEN=192.0.2.10:9000 >>/etc/default/muster-server; systemctl restart muster-server" />
        <p>
          If you start the server yourself, give it <code>--listen</code> instead. The server then uses TLS. Open the
          console again with <code>muster console</code>, and add the node there.
        </p>
      </Ask>
    );
  }
  return (
    <Ask title="Add a node" submit={authorities ? 'Create the line' : undefined} onSubmit={submit}>
      <Field
        label="Address of the server, as the new machine reaches it"
        hint={
          direct
            ? 'Nodes cannot join through a proxy that terminates TLS.'
            : `Other machines cannot join at ${base.host}: give the address on which the server listens for them.`
        }
      >
        <input
          name="host"
          required
          autoFocus
          pattern="[\w.:\[\]\-]+"
          placeholder="192.0.2.10:9000"
          defaultValue={direct ? `${base.hostname}:${base.port || (base.protocol === 'https:' ? 443 : 80)}` : ''}
        />
      </Field>
    </Ask>
  );
}
