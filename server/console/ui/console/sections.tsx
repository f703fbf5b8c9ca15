import {
  Activity,
  Bell,
  Box,
  Braces,
  CalendarClock,
  Container,
  Database,
  FilePlus2,
  Globe,
  History,
  KeyRound,
  Layers,
  LayoutDashboard,
  type LucideIcon,
  Package,
  Plus,
  Server,
  Users,
} from 'lucide-react';
import type { ReactNode } from 'react';
import { AccessPage } from './pages/access';
import { AlertsPage } from './pages/alerts';
import { ApiPage } from './pages/api';
import { AppPage } from './pages/app';
import { AppsPage, NewAppPage } from './pages/apps';
import { ChangesPage } from './pages/changes';
import { DataPage } from './pages/data';
import { GroupPage } from './pages/group';
import { HostsPage } from './pages/hosts';
import { ImagesPage } from './pages/images';
import { InstancePage } from './pages/instance';
import { InstancesPage } from './pages/instances';
import { JobPage } from './pages/job';
import { JobsPage } from './pages/jobs';
import { NodePage } from './pages/node';
import { NodesPage } from './pages/nodes';
import { NowPage } from './pages/now';
import { SecretsPage } from './pages/secrets';
import { ServicePage } from './pages/service';
import { ServicesPage } from './pages/services';
import { PresentOnly } from './parts/resource';
import { ComposePage } from './project/compose';
import { ProjectsPage } from './project/list';
import { ProjectPage } from './project/page';
import { RehearsalPage } from './project/rehearsal';
import type { Route } from './route';

export const groups = ['', 'Deploy', 'Resources', 'Manage'] as const;

// Section is the pages below one address, #/PAGE and #/PAGE/ID, with their entry in the menu and in the search.
interface Section {
  page: string;
  title: string;
  icon: LucideIcon;
  group?: (typeof groups)[number]; // the heading in the menu; default: at the top
  under?: string; // it has no entry in the menu, and the entry of this page is marked instead
  unlisted?: boolean; // it needs an id, so the search leaves it out
  keywords?: string; // the search also finds it by these
  render: (route: Route) => ReactNode;
}

const presentOnly = (section: Section): Section => ({
  ...section,
  render: (route) => <PresentOnly title={section.title}>{section.render(route)}</PresentOnly>,
});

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
  {
    page: 'projects',
    title: 'Projects',
    icon: Layers,
    group: 'Deploy',
    keywords: 'stacks compose',
    render: ({ id, params }) => {
      const rehearsal = params.get('rehearsal');
      if (rehearsal)
        return (
          <PresentOnly title="Rehearsals">
            <RehearsalPage key={rehearsal} project={id} id={rehearsal} />
          </PresentOnly>
        );
      return id ? <ProjectPage key={id} name={id} /> : <ProjectsPage />;
    },
  },
  {
    page: 'new-project',
    title: 'New project',
    icon: FilePlus2,
    under: 'projects',
    keywords: 'paste docker compose file stack yaml deploy',
    render: ({ id }) => <ComposePage key={id} project={id} />,
  },
  {
    page: 'apps',
    title: 'Apps',
    icon: Box,
    group: 'Deploy',
    render: ({ id }) => (id ? <AppPage key={id} id={id} /> : <AppsPage />),
  },
  {
    page: 'new-app',
    title: 'Deploy an app',
    icon: Plus,
    under: 'apps',
    keywords: 'new create image',
    render: () => <NewAppPage />,
  },
  presentOnly({
    page: 'hosts',
    title: 'Domains',
    icon: Globe,
    group: 'Resources',
    keywords: 'hosts certificates https tls ingress',
    render: () => <HostsPage />,
  }),
  {
    page: 'data',
    title: 'Data',
    icon: Database,
    group: 'Resources',
    keywords: 'volumes backups restore s3',
    render: () => <DataPage />,
  },
  presentOnly({
    page: 'images',
    title: 'Images',
    icon: Package,
    group: 'Resources',
    keywords: 'registry logins pull prune',
    render: () => <ImagesPage />,
  }),
  presentOnly({
    page: 'secrets',
    title: 'Secrets',
    icon: KeyRound,
    group: 'Resources',
    keywords: 'passwords tokens',
    render: () => <SecretsPage />,
  }),
  presentOnly({
    page: 'jobs',
    title: 'Jobs',
    icon: CalendarClock,
    group: 'Resources',
    keywords: 'cron schedules runs',
    render: ({ id }) => (id ? <JobPage key={id} name={id} /> : <JobsPage />),
  }),
  presentOnly({
    page: 'alerts',
    title: 'Alerts',
    icon: Bell,
    group: 'Manage',
    keywords: 'notifications silences webhooks mail',
    render: () => <AlertsPage />,
  }),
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
