import { Bell, CalendarClock, Database, Globe, KeyRound, Package } from 'lucide-react';
import { AlertsPage } from '../pages/alerts';
import { DataPage } from '../pages/data';
import { HostsPage } from '../pages/hosts';
import { ImagesPage } from '../pages/images';
import { JobPage } from '../pages/job';
import { JobsPage } from '../pages/jobs';
import { SecretsPage } from '../pages/secrets';
import { PresentOnly } from '../parts/resource';
import type { Section } from './section';

const presentOnly = (section: Section): Section => ({
  ...section,
  render: (route) => <PresentOnly title={section.title}>{section.render(route)}</PresentOnly>,
});

export const resourceSections: Section[] = [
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
];
