import { FilePlus2, Layers } from 'lucide-react';
import { PresentOnly } from '../parts/resource';
import { ComposePage } from '../project/compose';
import { ProjectsPage } from '../project/list';
import { ProjectPage } from '../project/page';
import { RehearsalPage } from '../project/rehearsal';
import '../styles/compose.css';
import '../styles/project.css';
import type { Section } from './section';

export const projectSections: Section[] = [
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
];
