import { Wrench } from 'lucide-react';
import { Fragment, type ReactNode } from 'react';
import { EndMaintenanceDialog } from '../dialogs/maintenance';
import * as api from '../operations';
import { Opens } from '../parts/action';
import { Card, Empty } from '../parts/card';
import { Labels, Trouble } from '../parts/page';
import { Buttons } from '../parts/resource';
import { Name } from '../parts/state';
import { type Column, Table } from '../parts/table';
import { Ago } from '../parts/time';
import { type NodeOf, ofKinds, useList } from '../query';

type Maintenance = NodeOf<api.MaintenanceListQuery>;

function Target({ of: { serviceId, nodeId, selector } }: { of: Maintenance['target'] }): ReactNode {
  if (selector) return <Labels of={selector} />;
  if (serviceId) return `Service ${serviceId}`;
  return nodeId ? `Node ${nodeId}` : 'A removed node';
}

function Covered({ of: { nodes, totalCount } }: { of: Maintenance['services'] }): ReactNode {
  return (
    <>
      {nodes.map(({ id, name }, index) => (
        <Fragment key={id}>
          {index > 0 && ', '}
          <Name kind="SERVICE" id={id} name={name} />
        </Fragment>
      ))}
      {totalCount > nodes.length && ` and ${totalCount - nodes.length} more`}
    </>
  );
}

const columns: Column<Maintenance>[] = [
  { title: 'Maintenance', cell: (m) => m.id, note: (m) => m.reason && <bdi>{m.reason}</bdi> },
  { title: 'Target', cell: (m) => <Target of={m.target} />, note: (m) => m.byRegistrar && 'Set by its program' },
  { title: 'Services', cell: (m) => <Covered of={m.services} /> },
  { title: 'Began', wide: true, cell: (m) => <Ago at={m.since} /> },
  { title: 'Ends', cell: (m) => <Ago at={m.until} /> },
  {
    title: 'Actions',
    cell: (m) => (
      <Buttons>
        <Opens
          label="End"
          about={m.id}
          look="small"
          sends={api.EndMaintenance.text}
          dialog={() => <EndMaintenanceDialog id={m.id} services={m.services.totalCount} />}
        />
      </Buttons>
    ),
  },
];

export function Maintenances(): ReactNode {
  // A limited key gets no change of a maintenance, but it gets those of its services.
  const list = useList(api.MaintenanceList, {}, { concerns: ofKinds('MAINTENANCE', 'SERVICE') });
  return (
    <Card title="Maintenances" hint="A service is out of the discovery feed while any of these covers it.">
      <Trouble of={list} />
      <Table
        label="maintenances"
        columns={columns}
        rows={list.data}
        id={(m) => m.id}
        more={list.more}
        empty={
          <Empty icon={Wrench} title="No maintenances">
            Start one on the page of a service or a node.
          </Empty>
        }
      />
    </Card>
  );
}
