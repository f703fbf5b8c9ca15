import { Activity, Braces, Container, History, LayoutDashboard, Server, Users } from 'lucide-react';
import { AccessPage } from '../pages/access';
import { ApiPage } from '../pages/api';
import { ChangesPage } from '../pages/changes';
import { GroupPage } from '../pages/group';
import { InstancePage } from '../pages/instance';
import { InstancesPage } from '../pages/instances';
import { NodePage } from '../pages/node';
import { NodesPage } from '../pages/nodes';
import { NowPage } from '../pages/now';
import { ServicePage } from '../pages/service';
import { ServicesPage } from '../pages/services';
import { PresentOnly } from '../parts/resource';
import { appSections } from './apps';
import { projectSections } from './projects';
import { resourceSections } from './resources';
import type { Section } from './section';

// sections has all pages. Within a group, the menu has this order.
export const sections: Section[] = [
  { page: '', title: 'Overview', icon: LayoutDashboard, keywords: 'home problems', render: () => <NowPage /> },
  {
    page: 'nodes',
    title: 'Nodes',
    icon: Server,
    keywords: 'machines servers',
    render: ({ id }) => (id ? <NodePage key={id} id={id} /> : <NodesPage />),
  },
  {
    page: 'instances',
    title: 'Instances',
    icon: Container,
    keywords: 'containers',
    render: ({ id }) => (id ? <InstancePage key={id} id={id} /> : <InstancesPage />),
  },
  {
    page: 'services',
    title: 'Services',
    icon: Activity,
    keywords: 'health checks status uptime outages maintenance',
    render: ({ id }) => (id ? <ServicePage key={id} id={id} /> : <ServicesPage />),
  },
  {
    page: 'groups',
    title: 'Groups',
    icon: Activity,
    under: 'services',
    unlisted: true,
    render: ({ id }) => (
      <PresentOnly title="Groups">{id ? <GroupPage key={id} id={id} /> : <ServicesPage />}</PresentOnly>
    ),
  },
  ...projectSections,
  ...appSections,
  ...resourceSections,
  {
    page: 'changes',
    title: 'Changes',
    icon: History,
    group: 'Manage',
    keywords: 'history audit past',
    render: () => <ChangesPage />,
  },
  {
    page: 'access',
    title: 'Access',
    icon: Users,
    group: 'Manage',
    keywords: 'keys tokens sessions',
    render: () => <AccessPage />,
  },
  {
    page: 'api',
    title: 'API',
    icon: Braces,
    group: 'Manage',
    keywords: 'graphql playground',
    render: () => <ApiPage />,
  },
];
