import { Box } from 'lucide-react';
import { AppPage } from '../pages/app';
import { AppsPage } from '../pages/apps';
import type { Section } from './section';

export const appSections: Section[] = [
  { page: 'apps', title: 'Apps', icon: Box, render: ({ id }) => (id ? <AppPage key={id} id={id} /> : <AppsPage />) },
];
