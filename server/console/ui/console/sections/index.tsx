import { Activity, Braces, Container, History, LayoutDashboard, Server, Users } from 'lucide-react';
import { AccessPage } from '../pages/access';
import { ApiPage } from '../pages/api';
import { ChangesPage } from '../pages/changes';
import { InstancePage } from '../pages/instance';
import { InstancesPage } from '../pages/instances';
import { MachinePage } from '../pages/machine';
import { MachinesPage } from '../pages/machines';
import { NowPage } from '../pages/now';
import { ServicePage } from '../pages/service';
import { appSections } from './apps';
import { projectSections } from './projects';
import { resourceSections } from './resources';
import type { Section } from './section';

// sections has all pages. Within a group, the menu has this order.
export const sections: Section[] = [
  { page: '', title: 'Overview', icon: LayoutDashboard, keywords: 'home problems', render: () => <NowPage /> },
  ...projectSections,
  ...appSections,
  {
    page: 'machines',
    title: 'Machines',
    icon: Server,
    group: 'Cluster',
    keywords: 'nodes servers',
    render: ({ id }) => (id ? <MachinePage key={id} id={id} /> : <MachinesPage />),
  },
  {
    page: 'instances',
    title: 'Instances',
    icon: Container,
    group: 'Cluster',
    keywords: 'services containers',
    render: ({ id }) => (id ? <InstancePage key={id} id={id} /> : <InstancesPage />),
  },
  {
    page: 'services',
    title: 'Services',
    icon: Activity,
    under: 'instances',
    render: ({ id }) => (id ? <ServicePage key={id} id={id} /> : <InstancesPage />),
  },
  ...resourceSections,
  {
    page: 'changes',
    title: 'Changes',
    icon: History,
    group: 'Cluster',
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
