import type { LucideIcon } from 'lucide-react';
import type { ReactNode } from 'react';
import type { Route } from '../route';

export const groups = ['', 'Deploy', 'Resources', 'Manage'] as const;

// Section is the pages below one address, #/PAGE and #/PAGE/ID, with their entry in the menu and in the search.
export interface Section {
  page: string;
  title: string;
  icon: LucideIcon;
  group?: (typeof groups)[number]; // the heading in the menu; default: at the top
  under?: string; // it has no entry in the menu, and the entry of this page is marked instead
  unlisted?: boolean; // it needs an id, so the search leaves it out
  keywords?: string; // the search also finds it by these
  render: (route: Route) => ReactNode;
}
