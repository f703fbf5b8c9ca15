import { Download, Eraser, HardDrive, Package, Play, Plus, Upload, Warehouse } from 'lucide-react';
import type { ReactNode } from 'react';
import { useCluster, useMay } from '../context';
import { ImageDialog, ImportDialog, LoginDialog, PruneDialog, PullDialog } from '../dialogs/image';
import { bytes, quoted } from '../format';
import * as api from '../operations';
import { Action, Opens, WhoCan } from '../parts/action';
import { Card, Empty } from '../parts/card';
import { Page, Trouble } from '../parts/page';
import { AppLinks, Buttons, None, pathOf, pollEvery, Subject, Totals, useFilter } from '../parts/resource';
import { Meter } from '../parts/state';
import { type Column, ListCard, Table } from '../parts/table';
import { Ago } from '../parts/time';
import { type NodeOf, ofKinds, useList, useQuery } from '../query';

type Image = NodeOf<api.ImageListQuery>;
type Row = Image & { users: string[]; largest: number };
type Login = NonNullable<api.RegistryListQuery['registryLogins']>[number];

export function ImagesPage(): ReactNode {
  const cluster = useCluster();
  const seesLogins = useMay(api.RegistryList.role, true, api.RegistryList.text);
  const loaded = useList(api.ImageList, {}, { concerns: ofKinds('IMAGE', 'JOB'), pages: 100 });
  const images = loaded.data ?? [];
  const users = [...cluster.all('APP'), ...cluster.all('INSTANCE').filter((i) => !i.appId)];
  const largest = Math.max(...images.map((i) => i.size));
  const rows = images.map((i) => ({
    ...i,
    largest,
    users: [
      ...users.filter((u) => [u.image, `${u.image}:latest`].includes(i.name)).map((u) => u.name),
      ...i.usedByJobs.nodes.map((job) => `job:${pathOf(job)}`),
    ],
  }));
  const filtered = useFilter('images', rows, (i) => `${i.name} ${i.users.join(' ')}`);
  return (
    <Page
      title="Images"
      below="The server stores each image once, and nodes fetch it from there."
      source={{ op: api.ImageList, command: 'muster image list' }}
      actions={
        <>
          <WhoCan whole what="pull and remove images" />
          <Opens label="Clean up" sends={api.ImagePrune.text} icon={Eraser} whole dialog={() => <PruneDialog />} />
          <Opens label="Import" about="an image" icon={Upload} whole dialog={() => <ImportDialog />} />
          <Opens label="Pull image" icon={Download} look="primary" whole dialog={() => <PullDialog />} />
        </>
      }
    >
      <Trouble of={loaded} />
      {rows.length > 0 && (
        <Totals
          of={[
            { label: 'Images', icon: Package, value: rows.length },
            { label: 'In use', icon: Play, value: rows.filter((i) => i.users.length > 0).length },
            { label: 'From registries', icon: Download, value: rows.filter((i) => i.oci?.reference).length },
            { label: 'Sum of sizes', icon: HardDrive, value: bytes(rows.reduce((sum, i) => sum + i.size, 0)) },
          ]}
        />
      )}
      {loaded.data && (
        <ListCard title="Stored images" of={filtered} columns={columns} id={(i) => i.name}>
          <Empty icon={Package} title="No images yet">
            A deployment pulls its image. You can also pull or import one here.
          </Empty>
        </ListCard>
      )}
      {seesLogins && <Logins />}
    </Page>
  );
}

const columns: Column<Row>[] = [
  {
    title: 'Image',
    cell: (i) => <Subject icon={Package} name={i.name} note={i.digest.replace('sha256:', '').slice(0, 12)} />,
  },
  { title: 'Size', cell: (i) => <Meter used={i.size} of={i.largest} text={bytes(i.size)} /> },
  { title: 'Used by', cell: (i) => <AppLinks names={i.users} /> },
  {
    title: 'Added',
    wide: true,
    cell: (i) => <Ago at={i.importedAt} />,
    note: (i) => (i.oci?.reference ? 'Pulled' : 'Imported'),
  },
  {
    title: 'Actions',
    cell: (i) => (
      <Buttons>
        {i.oci?.reference && (
          <Opens
            label="Pull again"
            about={i.name}
            look="small"
            whole
            dialog={() =>
              i.name.includes(':') ? (
                <PullDialog reference={i.name} />
              ) : (
                <PullDialog reference={i.oci?.reference} name={i.name} />
              )
            }
          />
        )}
        <Opens label="Details" about={i.name} role="VIEWER" look="small" dialog={() => <ImageDialog name={i.name} />} />
        <Action
          label="Remove"
          about={i.name}
          look="small"
          whole
          op={api.ImageRemove}
          variables={{ name: i.name }}
          command={`muster image remove ${quoted(i.name)}`}
          asks
        />
      </Buttons>
    ),
  },
];

function Logins(): ReactNode {
  const logins = useQuery(api.RegistryList, {}, undefined, pollEvery);
  return (
    <Card
      title="Registry logins"
      hint="The server uses them to pull private images."
      actions={<Opens label="Add login" icon={Plus} whole dialog={() => <LoginDialog />} />}
    >
      <Trouble of={logins} />
      <Table
        label="registry logins"
        columns={loginColumns}
        rows={logins.data && (logins.data.registryLogins ?? [])}
        id={(l) => l.host}
        empty="No logins. Public images need none."
      />
    </Card>
  );
}

const loginColumns: Column<Login>[] = [
  { title: 'Registry', cell: (l) => <Subject icon={Warehouse} name={l.host} /> },
  { title: 'User', cell: (l) => (l.username ? <bdi>{l.username}</bdi> : <None text="Anonymous" />) },
  {
    title: 'Connection',
    cell: (l) => (l.plainHttp ? 'Plain HTTP allowed' : l.hasCa ? 'Own authority' : 'Default'),
  },
  {
    title: 'Actions',
    cell: ({ host }) => (
      <Buttons>
        <Action
          label="Log out"
          about={`of ${host}`}
          look="small"
          whole
          op={api.RegistryRemove}
          variables={{ host }}
          command={`muster image logout ${quoted(host)}`}
          asks
        />
      </Buttons>
    ),
  },
];
