import {
  Bell,
  BellOff,
  Clock,
  HeartPulse,
  type LucideIcon,
  Mail,
  MessageSquare,
  Plus,
  Send,
  Webhook,
} from 'lucide-react';
import { type ReactNode, useState } from 'react';
import { messageOf } from '../../session';
import { useConsole, useMay } from '../context';
import { type AlertTarget, AlertTargetDialog, serviceOf, SilenceDialog } from '../dialogs/alert';
import { quoted, sentence, some } from '../format';
import * as api from '../operations';
import { Action, Opens, WhoCan } from '../parts/action';
import { Card, Empty } from '../parts/card';
import { Page, Trouble } from '../parts/page';
import { AppLinks, NameOf, brief, Buttons, None, Note, pollEvery, Subject, Totals } from '../parts/resource';
import { State } from '../parts/state';
import { type Column, Table } from '../parts/table';
import { Ago } from '../parts/time';
import { inPastTense, prose } from '../prose';
import { ofKinds, useQuery } from '../query';
import { href } from '../route';

type Alerting = NonNullable<api.AlertListQuery['alerting']>;

export function AlertsPage(): ReactNode {
  const loaded = useQuery(
    api.AlertList,
    {},
    ofKinds('ALERT', 'ALERT_TARGET', 'ALERT_MESSAGE', 'ALERT_SILENCE'),
    2 * pollEvery,
  );
  return (
    <Page
      title="Alerts"
      below="One message for each problem, and an all-clear when it is over."
      source={{ op: api.AlertList, command: 'muster alert list' }}
      actions={
        <>
          <WhoCan role="ADMIN" whole what="add and test targets" />
          <Opens label="Silence alerts" icon={BellOff} whole dialog={() => <SilenceDialog />} />
          <Opens
            label="Add target"
            icon={Plus}
            look="primary"
            role="ADMIN"
            whole
            dialog={() => <AlertTargetDialog />}
          />
        </>
      }
    >
      <Trouble of={loaded} />
      {loaded.data?.alerting && <Lists {...loaded.data.alerting} />}
    </Page>
  );
}

function Lists({ alerts, alertCount, targets, silences }: Alerting): ReactNode {
  const { deployer, nodes } = useConsole().client.session;
  const waiting = targets.reduce((sum, t) => sum + t.waiting, 0);
  return (
    <>
      {targets.length > 0 && (
        <Totals
          of={[
            { label: 'Open alerts', icon: Bell, value: alertCount, severity: alertCount > 0 ? 'WARNING' : 'OK' },
            { label: 'Targets', icon: Send, value: targets.length },
            { label: 'Undelivered', icon: Clock, value: waiting, severity: waiting > 0 && 'WARNING' },
            { label: 'Silences', icon: BellOff, value: silences.length },
          ]}
        />
      )}
      {alerts.length > 0 && (
        <Card title="Open alerts" hint={alertCount > alerts.length && `The oldest ${alerts.length} of ${alertCount}.`}>
          <Table label="alerts" columns={alertColumns} rows={alerts} id={(a) => a.id} />
        </Card>
      )}
      <Card title="Targets">
        <Table
          label="targets"
          columns={targetColumns}
          rows={targets}
          id={(t) => t.name}
          empty={
            deployer || nodes.length > 0 ? (
              `${deployer ? 'The key of a project' : 'A key for some nodes'} does not see targets.`
            ) : (
              <Empty icon={Bell} title="No targets yet">
                Add one to hear of problems by mail, chat, push message or webhook.
              </Empty>
            )
          }
        />
      </Card>
      {silences.length > 0 && (
        <Card title="Silences">
          <Table label="silences" columns={silenceColumns} rows={silences} id={(s) => s.subject} />
        </Card>
      )}
    </>
  );
}

// AlertSubject links to what a subject, KIND/NAME, names.
function AlertSubject({ subject }: { subject: string }): ReactNode {
  const [, kind, name = ''] = /^(\w+)\/(.+)$/.exec(subject) ?? [];
  if (kind === 'app') return <AppLinks names={[name]} />;
  if (kind === 'service') return <NameOf kind="SERVICE" id={name} />;
  if (kind === 'instance') return <NameOf kind="INSTANCE" id={name} />;
  const page = { node: 'nodes', job: 'jobs', project: 'projects' }[kind ?? ''];
  return page ? <a href={href(page, name)}>{name}</a> : subject || 'Everything';
}

const alertColumns: Column<Alerting['alerts'][number]>[] = [
  {
    title: 'Problem',
    cell: (a) => (
      <Subject
        icon={Bell}
        name={<AlertSubject subject={a.subject} />}
        note={sentence(a.over ? inPastTense(prose(a.summary)) : prose(a.summary))}
      />
    ),
  },
  {
    title: 'State',
    cell: (a) => (
      <State
        of={
          a.over
            ? { state: 'OVER', severity: 'OK' }
            : a.silenced
              ? { state: 'SILENCED', severity: 'IDLE' }
              : { state: a.severity, severity: a.severity }
        }
      />
    ),
  },
  { title: 'Began', cell: (a) => <Ago at={a.since} /> },
  { title: 'Targets', wide: true, cell: (a) => some(a.targets) || <None text="None yet" /> },
  {
    title: 'Actions',
    cell: (a) =>
      !a.silenced && (
        <Buttons>
          <Opens
            label="Silence"
            about={a.subject}
            look="small"
            whole
            dialog={() => <SilenceDialog subject={a.subject} />}
          />
        </Buttons>
      ),
  },
];

function TestButton({ name }: { name: string }): ReactNode {
  const { client, say } = useConsole();
  const [busy, setBusy] = useState(false);
  if (!useMay(api.AlertTargetTest.role, true)) return null;
  const test = async (): Promise<void> => {
    setBusy(true);
    const problem = await client.run(api.AlertTargetTest, { name }).then((r) => r.testAlertTarget!.problem, messageOf);
    say(
      problem ? `The test of ${name} has failed: ${problem}` : `The test message has reached ${name}.`,
      problem !== '',
    );
    setBusy(false);
  };
  return (
    <button className="small" aria-disabled={busy} onClick={() => busy || void test()}>
      <Send />
      Test<span className="unseen"> {name}</span>
    </button>
  );
}

const icons: Record<string, LucideIcon> = { Webhook, Mail, Heartbeat: HeartPulse };

const targetColumns: Column<AlertTarget>[] = [
  {
    title: 'Target',
    cell: (t) => <Subject icon={icons[serviceOf(t)] ?? MessageSquare} name={t.name} note={serviceOf(t)} />,
  },
  {
    title: 'State',
    cell: (t) => (
      <>
        <State
          of={
            t.problem
              ? { state: 'FAILING', severity: 'CRITICAL' }
              : t.deliveredAt
                ? { state: 'WORKING', severity: 'OK' }
                : { state: 'IDLE', severity: 'IDLE' }
          }
        />
        <Note>{t.problem}</Note>
      </>
    ),
  },
  {
    title: 'Sends',
    wide: true,
    cell: (t) =>
      t.heartbeatEvery !== '0s'
        ? `Every ${brief(t.heartbeatEvery)}`
        : t.after === '0s'
          ? 'At once'
          : `After ${brief(t.after)}`,
  },
  {
    title: 'Last delivery',
    cell: (t) => (t.deliveredAt ? <Ago at={t.deliveredAt} /> : <None text="None since the server started" />),
    note: (t) => t.waiting > 0 && `${t.waiting} waiting`,
  },
  {
    title: 'Actions',
    cell: (t) => (
      <Buttons>
        <TestButton name={t.name} />
        <Opens
          label="Edit"
          about={t.name}
          look="small"
          role="ADMIN"
          whole
          dialog={() => <AlertTargetDialog target={t} />}
        />
        <Action
          label="Remove"
          about={t.name}
          look="small"
          whole
          op={api.AlertTargetRemove}
          variables={{ name: t.name }}
          command={`muster alert remove ${quoted(t.name)}`}
          asks
        />
      </Buttons>
    ),
  },
];

const silenceColumns: Column<Alerting['silences'][number]>[] = [
  {
    title: 'Subject',
    cell: (s) => <Subject icon={BellOff} name={<AlertSubject subject={s.subject} />} note={s.reason} />,
  },
  { title: 'Ends', cell: (s) => <Ago at={s.until} /> },
  {
    title: 'Actions',
    cell: ({ subject }) => (
      <Buttons>
        <Action
          label="End"
          about={`the silence of ${subject || 'everything'}`}
          look="small"
          whole
          op={api.AlertSilenceSet}
          variables={{ input: { subject: subject || undefined, duration: '0s' } }}
        />
      </Buttons>
    ),
  },
];
