import type { ReactNode } from 'react';
import { useCluster } from '../context';
import { quoted } from '../format';
import * as api from '../operations';
import { Card } from '../parts/card';
import { Counts } from '../parts/counts';
import { Lines } from '../parts/lines';
import { Page, Trouble } from '../parts/page';
import { Problem } from '../parts/why';
import { prose } from '../prose';
import { useCostlyQuery, usePages } from '../query';
import { href } from '../route';
import { concernsGroups, countsOf, GroupState, historyEvery, nameOfGroup } from '../service/groups';
import { UptimeCard } from '../service/uptime';

// GroupPage shows the replicas of an app, or the services of one name, with their uptime.
export function GroupPage({ id }: { id: string }): ReactNode {
  const cluster = useCluster();
  const loaded = useCostlyQuery(api.GroupPage, { id }, concernsGroups, historyEvery);
  const members = usePages(
    api.GroupMembers,
    { id },
    { pick: (result) => result.serviceGroups?.nodes[0]?.services, concerns: concernsGroups, pages: 100 },
  );
  const group = loaded.data?.serviceGroups?.nodes[0];
  const above = <a href={href('services')}>Services</a>;
  if (!group) {
    return (
      <Page title={id} above={above}>
        <Trouble of={loaded} />
        {loaded.data && <p>It does not exist, or no longer.</p>}
      </Page>
    );
  }
  const name = nameOfGroup(group);
  const ids = new Set(members.data?.map((service) => service.id));
  // An expired lease is no member, but its outage lasts until a service replaces it or it is removed.
  const lostLeases = (cluster.why?.problems ?? []).filter(
    (problem) =>
      group.kind === 'SERVICE' &&
      problem.kind === 'SERVICE' &&
      problem.name === group.name &&
      problem.state === 'REMOVED',
  );
  return (
    <Page
      title={name}
      above={above}
      beside={<GroupState of={group} />}
      below={group.reason && <bdi>{prose(group.reason)}</bdi>}
      source={{ op: api.GroupPage, variables: { id }, command: `muster service uptime ${quoted(name)}` }}
    >
      <Trouble of={loaded} />
      {lostLeases.length > 0 && <h2 className="unseen">Problems</h2>}
      {lostLeases.map((problem) => (
        <Problem key={problem.id} of={problem} />
      ))}
      <Card
        title={group.kind === 'APP' ? 'Replicas' : 'Services'}
        actions={<Counts of={countsOf(group, [...ids], cluster)} />}
      >
        <Trouble of={members} />
        {members.data && (
          <Lines kind="SERVICE" noun="service" where={(line) => ids.has(line.id)} empty="It has none now." />
        )}
      </Card>
      <div className="service-health">{group.uptime && <UptimeCard of={group.uptime} />}</div>
    </Page>
  );
}
