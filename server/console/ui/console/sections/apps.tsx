import { Box, Plus } from 'lucide-react';
import { AppPage } from '../pages/app';
import { AppsPage, NewAppPage } from '../pages/apps';
import type { Section } from './section';

export const appSections: Section[] = [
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
];
