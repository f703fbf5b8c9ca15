import type { ReactNode } from 'react';
import type { Cluster } from '../cluster';
import { useCluster } from '../context';
import { EndNodeMaintenanceDialog, NodeMaintenanceDialog } from '../dialogs/maintenance';
import { type Node, NodeLabelsDialog, RemoveNodeDialog } from '../dialogs/node';
import { cores, mebibytes, quoted, some } from '../format';
import type { Line } from '../line';
import { Load } from '../overview/nodes';
import * as api from '../operations';
import { Action, Opens, WhoCan } from '../parts/action';
import { Charts } from '../parts/charts';
import { Missing } from '../parts/gone';
import { CPUMeter, Lines, MemoryMeter } from '../parts/lines';
import { Facts, Labels, Page } from '../parts/page';
import { Sections } from '../parts/sections';
import { State } from '../parts/state';
import { Ago } from '../parts/time';
import { Timeline } from '../parts/timeline';
import { Why } from '../parts/why';
import { about, useQuery } from '../query';
import { href } from '../route';
import { DrainDialog, DrainProgress } from './node-drain';
import { RecoverDialog } from './node-recover';

export function NodePage({ id }: { id: string }): ReactNode {
  const cluster = useCluster();
  const { at, lines } = cluster;
  const line = lines.NODE.get(id);
  const loaded = useQuery(api.NodePage, { id }, about(id));
  const { node, why } = loaded.data ?? {};
  const above = <a href={href('nodes')}>Nodes</a>;
  if (why?.kind !== 'NODE') {
    const forget = <Action label="Forget" about={id} op={api.ForgetNode} variables={{ id }} asks />;
    return <Missing id={id} above={above} of={loaded} actions={forget} />;
  }
  // An earlier node of this name may have left lost instances.
  const isHere = (l: Line): boolean => (node ? l.nodeUid === node.uid : l.nodeId === id);
  return (
    <Page
      title={id}
      above={above}
      beside={<State of={why} />}
      actions={
        <>
          {why.remedies.some((r) => r.command.startsWith('muster node recover ')) && (
            <Opens label="Recover" sends={api.RecoverNode.text} dialog={() => <RecoverDialog id={id} />} />
          )}
          {node && why.state !== 'PRUNED' && <Actions node={node} />}
        </>
      }
      source={{ op: api.NodePage, variables: { id }, command: `muster node show ${quoted(id)}` }}
    >
      <Why of={why} />
      {node && !at && !why.stale && (
        <div className="card">
          <Load id={id} />
        </div>
      )}
      {node && line && (
        <Facts
          of={{
            'CPU reserved': <CPUMeter of={line} />,
            'Memory reserved': <MemoryMeter of={line} />,
            Offers: `${cores(node.cpuCount * 100)}${line.cpuCapacity > node.cpuCount * 100 ? ', overcommitted' : ''}, ${mebibytes(node.memoryMb)}`,
            Removal: node.drain?.removes && 'When its replicas have moved',
            'In maintenance': some(namesInMaintenance(cluster, id)),
            Host: node.hostname,
            Address: node.addr,
            Version: node.version,
            Joined: <Ago at={node.registeredAt} />,
            Labels: <Labels of={node.labels} />,
          }}
        />
      )}
      {node?.drain && !at && <DrainProgress id={id} drain={node.drain} />}
      <Sections
        label="Parts of the node"
        parts={{
          Instances: <Lines kind="INSTANCE" noun="instance" where={isHere} empty="Nothing runs here." />,
          Services: <Lines kind="SERVICE" noun="service" where={isHere} empty="It has no services." />,
          Charts: node && <Charts id={id} />,
          Changes: <Timeline filter={{ objectId: id }} logId={id} />,
        }}
      />
    </Page>
  );
}

const namesInMaintenance = (cluster: Cluster, nodeId: string): string[] =>
  cluster.all('SERVICE').flatMap((line) => (line.nodeId === nodeId && line.state === 'MAINTENANCE' ? [line.name] : []));

function Actions({ node }: { node: Node }): ReactNode {
  const cluster = useCluster();
  const of = { about: node.id, variables: { id: node.id } };
  return (
    <>
      <Opens
        label="Maintenance"
        sends={api.SetMaintenance.text}
        dialog={() => <NodeMaintenanceDialog id={node.id} />}
      />
      {namesInMaintenance(cluster, node.id).length > 0 && (
        <Opens
          label="End maintenance"
          sends={api.SetMaintenance.text}
          dialog={() => <EndNodeMaintenanceDialog id={node.id} />}
        />
      )}
      {node.schedulable && !node.drain && <Action label="Cordon" op={api.CordonNode} {...of} />}
      {!node.drain && <Opens label="Drain" sends={api.DrainNode.text} dialog={() => <DrainDialog id={node.id} />} />}
      <Opens label="Labels" sends={api.LabelNode.text} dialog={() => <NodeLabelsDialog of={node} />} />
      <Opens
        label="Remove"
        about={node.id}
        sends={api.RemoveNode.text}
        dialog={() => <RemoveNodeDialog id={node.id} />}
      />
      <WhoCan what="cordon, drain and remove nodes" />
    </>
  );
}
