import type { ReactNode } from 'react';
import { plainText } from '../ansi';
import { useCluster } from '../context';
import { HostDialog } from '../dialogs/host';
import {
  CloneDialog,
  hasEnded,
  InstanceSettings,
  MountsDialog,
  MoveDialog,
  restartPolicies,
  RestoreInstanceDialog,
} from '../dialogs/instance';
import { RegisterDialog } from '../dialogs/service';
import { shownCommand, cores, mebibytes, moment, word } from '../format';
import * as api from '../operations';
import { Action, Opens, WhoCan } from '../parts/action';
import { Charts } from '../parts/charts';
import { Missing } from '../parts/gone';
import { AppName, Lines } from '../parts/lines';
import { Logs } from '../parts/logs';
import { More } from '../parts/more';
import { Facts, Labels, Page } from '../parts/page';
import { Sections } from '../parts/sections';
import { Name, State } from '../parts/state';
import { Terminal } from '../parts/terminal';
import { Ago } from '../parts/time';
import { Timeline } from '../parts/timeline';
import { Warnings } from '../parts/warnings';
import { Why } from '../parts/why';
import { about, ofKinds, useQuery } from '../query';
import { href } from '../route';
import { Volumes } from './data';
import { InstanceHosts } from './hosts';

type Instance = NonNullable<api.InstancePageQuery['instance']>;

export function InstancePage({ id }: { id: string }): ReactNode {
  const line = useCluster().lines.INSTANCE.get(id);
  const loaded = useQuery(
    api.InstancePage,
    { id },
    (update) => about(id)(update) || ofKinds('PROJECT_MOVE', 'HOST')(update),
  );
  const i = loaded.data?.instance;
  const above = <a href={href('instances')}>Instances</a>;
  if (!i) return <Missing id={id} above={above} of={loaded} />;
  return (
    <Page
      title={i.name}
      above={above}
      beside={<State of={i.why} />}
      actions={
        i.desired !== 'TERMINATED' && i.status !== 'TERMINATED' && <Actions of={i} replica={Boolean(line?.appId)} />
      }
      source={{ op: api.InstancePage, variables: { id }, command: `muster instance show ${i.id}` }}
    >
      <Why of={i.why} />
      <Warnings warnings={i.warnings} />
      <Facts
        of={{
          Id: i.id,
          Node: line?.nodeId && <Name kind="NODE" id={line.nodeId} />,
          App: line?.appId && <AppName id={line.appId} />,
          Image: i.baseImage,
          Command: shownCommand(i.command),
          Size: `${cores(i.cpuLimit)}, ${mebibytes(i.memLimitMb)}`,
          'Size after a restart': i.nextSize && `${cores(i.nextSize.cpuLimit)}, ${mebibytes(i.nextSize.memLimitMb)}`,
          Ephemeral: i.ephemeral && 'It is terminated when its command ends',
          'Maximum lifetime': i.maxLifetime && `${i.maxLifetime}${i.expiresAt ? `, until ${moment(i.expiresAt)}` : ''}`,
          'Exit code': typeof i.exitCode === 'number' && String(i.exitCode),
          'Restart policy': !line?.appId && !i.ephemeral && restartPolicies[i.restart],
          'Stop grace': i.stopGrace,
          'Root inside': describeRoot(i),
          Nesting: i.nesting && 'It can run containers',
          Protection: i.protected && 'It cannot be terminated',
          Login: i.sshKeys.length > 0 && <code>muster ssh {i.name}</code>,
          Move:
            i.move &&
            i.move.status !== 'SUCCEEDED' &&
            `To ${i.move.to}, ${word(i.move.status).toLowerCase()}: ${i.move.statusReason}`,
          Address: i.addr,
          Disk: diskOf(i.usage?.diskMb, i.diskLimitMb),
          Backup: !i.rootVolume && !i.ephemeral && 'Its disk has no backup: the instance is not persistent',
          Volumes: i.volumes
            .map((v) => `${v.name || v.hostPath} at ${v.path}${v.readOnly ? ', read-only' : ''}`)
            .join('; '),
          Variables: i.envNames.join(', '),
          Created: <Ago at={i.createdAt} />,
          Labels: <Labels of={i.labels} />,
        }}
      />
      <Sections
        label="Parts of the instance"
        parts={{
          Services: Boolean(line?.count) && (
            <Lines kind="SERVICE" noun="service" where={(l) => l.instanceId === i.id} empty="It has no services." />
          ),
          Domains: i.hosts.length > 0 && <InstanceHosts id={i.id} />,
          Logs: <Logs key={i.status} source={i} />,
          'Last output': i.ephemeral && Boolean(i.output) && <pre>{plainText(i.output)}</pre>,
          Terminal: isUp(i) && <Terminal instance={i.id} />,
          Backups: Boolean(i.rootVolume) && <Volumes only={i.volumes.map((v) => v.name)} />,
          Charts: <Charts id={i.id} />,
          Changes: <Timeline filter={{ objectId: i.id }} logId={i.id} />,
        }}
      />
    </Page>
  );
}

const isUp = (i: Instance): boolean => i.status === 'RUNNING' || i.reasonCode === 'BOOTING';

function Actions({ of, replica }: { of: Instance; replica: boolean }): ReactNode {
  const canBeRescued = !replica && !of.ephemeral && (hasEnded(of) || (isUp(of) && !of.rescue));
  const common = (verb: string): { about: string; variables: { id: string }; command: string } => ({
    about: of.name,
    variables: { id: of.id },
    command: `muster instance ${verb} ${of.id}`,
  });
  return (
    <>
      {!replica && (
        <>
          <Opens label="Settings" sends={api.UpdateInstance.text} dialog={() => <InstanceSettings of={of} />} />
          <Opens
            label="Register a service"
            sends={api.RegisterService.text}
            dialog={() => <RegisterDialog instanceId={of.id} />}
          />
          <Opens
            label="Forward a port"
            sends={api.RegisterService.text}
            dialog={() => <RegisterDialog instanceId={of.id} publishes />}
          />
          <Opens
            label="Add domain"
            whole
            sends={api.UpdateInstance.text}
            dialog={() => <HostDialog instanceId={of.id} />}
          />
        </>
      )}
      {isUp(of) && !replica && !of.ephemeral && (
        <>
          <Action label="Restart" op={api.RestartInstance} {...common('restart')} asks />
          <Action label="Stop" op={api.StopInstance} {...common('stop')} asks />
        </>
      )}
      {!of.protected && <Action label="Terminate" op={api.TerminateInstance} {...common('terminate')} asks />}
      <More>
        {!replica && !of.ephemeral && (
          <Opens label="Volumes" sends={api.UpdateInstance.text} dialog={() => <MountsDialog of={of} />} />
        )}
        {of.rootVolume && of.addr && <PersistentActions of={of} />}
        {canBeRescued && (
          <Action
            label="Rescue"
            op={api.RestartInstance}
            {...common('rescue')}
            variables={{ id: of.id, rescue: true }}
            asks
          />
        )}
      </More>
      <WhoCan what="start, stop and terminate instances" />
    </>
  );
}

function PersistentActions({ of }: { of: Instance }): ReactNode {
  return (
    <>
      <Action label="Back up" whole op={api.BackUpInstance} about={of.name} variables={{ id: of.id }} />
      <Opens label="Restore" whole sends={api.RestoreInstance.text} dialog={() => <RestoreInstanceDialog of={of} />} />
      <Opens label="Clone" whole sends={api.CloneInstance.text} dialog={() => <CloneDialog of={of} />} />
      <Opens label="Move" whole sends={api.MoveInstance.text} dialog={() => <MoveDialog of={of} />} />
    </>
  );
}

function diskOf(used: number | null | undefined, limit: number): string {
  const parts = [typeof used === 'number' && `${mebibytes(used)} used`, limit > 0 && `limit ${mebibytes(limit)}`];
  return parts.filter(Boolean).join(', ');
}

function describeRoot(of: { userNamespace: boolean; capabilities: readonly string[] }): string {
  if (of.userNamespace) return 'Unprivileged on the node (user namespace)';
  if (of.capabilities.includes('SYS_ADMIN')) return 'User 0 of the node, and can leave the instance';
  return 'User 0 of the node, limited to its capabilities';
}
