import { Database } from 'lucide-react';
import { DataPage } from '../pages/data';
import type { Section } from './section';

export const resourceSections: Section[] = [
  {
    page: 'data',
    title: 'Data',
    icon: Database,
    group: 'Resources',
    keywords: 'volumes backups',
    render: () => <DataPage />,
  },
];
