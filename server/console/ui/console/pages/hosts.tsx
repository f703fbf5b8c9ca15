import { CalendarClock, Globe, Plus, ShieldCheck, TriangleAlert, Upload } from 'lucide-react';
import type { ReactNode } from 'react';
import { useMay } from '../context';
import {
  CertificateDialog,
  ConsoleHostDialog,
  type Host,
  HostDialog,
  ownerName,
  RemoveHostDialog,
  RootDialog,
} from '../dialogs/host';
import { counted, quoted, some } from '../format';
import * as api from '../operations';
import { Action, Opens, WhoCan } from '../parts/action';
import { Card, Empty } from '../parts/card';
import { ExternalLink } from '../parts/link';
import { Page, Trouble } from '../parts/page';
import { Buttons, Note, pollEvery, Subject, Totals, useFilter } from '../parts/resource';
import { Name, State } from '../parts/state';
import { type Column, ListCard, Table } from '../parts/table';
import { Ago } from '../parts/time';
import { type NodeOf, ofKinds, useList, useQuery } from '../query';

type Certificate = NodeOf<api.CertificateListQuery>;
type Entrance = NonNullable<api.HostIngressQuery['ingress']>['nodes'][number];

const concerns = ofKinds('HOST', 'CERTIFICATE');
const sources: Record<api.CertificateSource, string> = {
  ACME: 'Automatic',
  INTERNAL: 'Internal authority',
  OWN: 'Uploaded',
};

export function HostsPage(): ReactNode {
  const seesCertificates = useMay('VIEWER', false, api.CertificateList.text);
  const loaded = useList(api.HostList, {}, { concerns, every: 60_000, pages: 100 });
  const issued = useList(api.CertificateList, {}, { concerns, every: 60_000, pages: 100 });
  const ingress = useQuery(api.HostIngress, {}, concerns, 2 * pollEvery).data?.ingress;
  const hosts = loaded.data ?? [];
  const names = useFilter('hosts', hosts, (h) => `${h.url} ${h.appName} ${h.state}`);
  // The server keeps the certificate of a removed domain for a while, in case the domain returns.
  const used = new Set(hosts.flatMap((h) => [h.name, h.certificate?.name]));
  const listed = issued.data?.filter((c) => c.source === 'OWN' || used.has(c.name));
  const certificates = useFilter('certificates', listed ?? [], (c) => c.names.join(' '));
  const nodes = useFilter('nodes', ingress?.nodes ?? [], (n) => `${n.node} ${n.addr} ${n.reason}`);
  const failing = hosts.filter((h) => h.severity === 'CRITICAL').length;
  const expiry = hosts.flatMap((h) => h.certificate?.notAfter ?? []).sort()[0];
  return (
    <Page
      title="Domains"
      below="The names under which your apps and instances are served by HTTPS."
      source={{ op: api.HostList, command: 'muster host list' }}
      actions={
        <>
          <WhoCan whole what="change domains and certificates" />
          <Opens
            label="Domain of the console"
            role="ADMIN"
            whole
            dialog={() => <ConsoleHostDialog host={hosts.find((h) => !h.appId)} />}
          />
          <Opens label="Add domain" icon={Plus} look="primary" whole dialog={() => <HostDialog />} />
        </>
      }
    >
      <Trouble of={loaded} />
      {hosts.length > 0 && (
        <Totals
          of={[
            {
              label: 'Ready',
              icon: Globe,
              value: `${hosts.filter((h) => h.state === 'READY').length} of ${hosts.length}`,
            },
            { label: 'Failing', icon: TriangleAlert, value: failing, severity: failing > 0 && 'CRITICAL' },
            {
              label: 'Certificates',
              icon: ShieldCheck,
              value: seesCertificates
                ? listed?.filter((c) => c.notAfter).length
                : new Set(hosts.filter((h) => h.certificate?.notAfter).map((h) => h.name)).size,
            },
            { label: 'Next expiry', icon: CalendarClock, value: expiry ? <Ago at={expiry} /> : 'None' },
          ]}
        />
      )}
      {loaded.data && (
        <ListCard title="Names" of={names} columns={columns} id={(h) => h.name + h.path}>
          <Empty icon={Globe} title="No domains yet">
            Give an app a name, and muster gets and renews its certificate.
          </Empty>
        </ListCard>
      )}
      {seesCertificates && (
        <Card
          title="Certificates"
          hint={ingress?.acmeDirectory === '' && 'This server orders no certificates for public names.'}
          actions={
            <>
              {certificates.box}
              {ingress?.internalRoot && (
                <Opens
                  label="Root certificate"
                  role="VIEWER"
                  dialog={() => <RootDialog root={ingress.internalRoot} />}
                />
              )}
              <Opens label="Upload certificate" icon={Upload} whole dialog={() => <CertificateDialog />} />
            </>
          }
        >
          <Trouble of={issued} />
          {issued.data && (
            <Table columns={certificateColumns} id={(c) => c.name} empty="No certificates." {...certificates.table} />
          )}
        </Card>
      )}
      {hosts.length > 0 && ingress && (
        <Card title="Addresses for DNS" hint="Point each name at one or more nodes that serve." actions={nodes.box}>
          <Table columns={entranceColumns} id={(n) => n.node} empty="No nodes." {...nodes.table} />
        </Card>
      )}
    </Page>
  );
}

function Access({ users, allowFrom, allowHttp, forwardAuth, withheld, waived }: Host): ReactNode {
  if (withheld.length > 0) return 'Withheld';
  const limits = [
    users.length > 0 && 'Login',
    forwardAuth && 'Forward authentication',
    allowFrom.length > 0 && counted(allowFrom.length, 'network'),
  ];
  return (
    <>
      {limits.filter(Boolean).join(', ') || 'Public'}
      <Note>{allowHttp && 'Also plain HTTP'}</Note>
      <Note>{waived.length > 0 && `Without ${waived.join(', ')}`}</Note>
    </>
  );
}

// InstanceHosts lists the domains of an instance, and the ways around their restrictions.
export function InstanceHosts({ id }: { id: string }): ReactNode {
  const loaded = useList(api.HostList, {}, { concerns, every: 60_000, pages: 100 });
  const hosts = loaded.data?.filter((h) => h.instanceId === id);
  return (
    <>
      <Trouble of={loaded} />
      <Table label="Domains" empty="It has no domains." rows={hosts} columns={columns} id={(h) => h.name + h.path} />
    </>
  );
}

const columns: Column<Host>[] = [
  {
    title: 'Domain',
    cell: (h) => (
      <Subject icon={Globe} name={<ExternalLink url={h.url} />} note={h.redirectTo && `Redirects to ${h.redirectTo}`} />
    ),
  },
  {
    title: 'State',
    cell: (h) => <State of={h} />,
    note: (h) => h.stateReason,
  },
  {
    title: 'Leads to',
    cell: (h) => <Name kind={h.instanceId ? 'INSTANCE' : 'APP'} id={h.appId} name={ownerName(h) || 'This console'} />,
    note: (h) => h.port > 0 && `Port ${h.port}`,
  },
  { title: 'Access', cell: (h) => <Access {...h} /> },
  {
    title: 'Actions',
    cell: (h) =>
      h.appId && (
        <Buttons>
          <Opens label="Edit" about={h.name + h.path} look="small" whole dialog={() => <HostDialog host={h} />} />
          <Opens
            label="Remove"
            about={h.name + h.path}
            look="small"
            whole
            dialog={() => <RemoveHostDialog host={h} />}
          />
        </Buttons>
      ),
  },
];

function Validity(c: Certificate): ReactNode {
  return (
    <>
      <State of={c} />
      <Note>{c.problem}</Note>
      <Note>
        {c.retryAt && (
          <>
            Next attempt <Ago at={c.retryAt} />
          </>
        )}
      </Note>
    </>
  );
}

const certificateColumns: Column<Certificate>[] = [
  {
    title: 'Certificate',
    cell: (c) => <Subject icon={ShieldCheck} name={c.name} note={some(c.names.filter((name) => name !== c.name))} />,
  },
  { title: 'State', cell: (c) => <Validity {...c} /> },
  {
    title: 'Source',
    wide: true,
    cell: (c) => sources[c.source],
    note: (c) => c.source !== 'INTERNAL' && c.issuer,
  },
  {
    title: 'Expires',
    cell: (c) =>
      c.notAfter && (
        <>
          <Ago at={c.notAfter} />
          <Note>
            {c.renewAt && (
              <>
                Renewal <Ago at={c.renewAt} />
              </>
            )}
          </Note>
        </>
      ),
  },
  {
    title: 'Actions',
    cell: ({ name, source }) => {
      const of = { about: `the certificate of ${name}`, look: 'small', whole: true, variables: { name } } as const;
      return (
        <Buttons>
          <Action label={source === 'OWN' ? 'Order replacement' : 'Renew'} op={api.CertificateRenew} {...of} />
          <Action
            label="Delete"
            op={api.CertificateRemove}
            {...of}
            command={`muster cert remove ${quoted(name)}`}
            asks
          />
        </Buttons>
      );
    },
  },
];

const entranceColumns: Column<Entrance>[] = [
  { title: 'Node', cell: (n) => <Name kind="NODE" id={n.node} /> },
  {
    title: 'State',
    cell: (n) => (
      <State of={n.serving ? { state: 'SERVING', severity: 'OK' } : { state: 'NOT_SERVING', severity: 'IDLE' }} />
    ),
    note: (n) => n.reason,
  },
  { title: 'Address', cell: (n) => <code>{n.addr}</code> },
  { title: 'Ports', cell: (n) => [n.httpPort, n.httpsPort].filter(Boolean).join(', ') },
];
