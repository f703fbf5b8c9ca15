import type { ReactNode } from 'react';
import { projectOf } from '../line';
import { Lines } from '../parts/lines';
import { Page } from '../parts/page';

// PastApps stands for the pages of projects at an earlier time, for which the API has only their apps.
export function PastApps({ project }: { project?: string }): ReactNode {
  return (
    <Page title={project ?? 'Projects'} below="For an earlier time, only the apps are shown.">
      <Lines
        kind="APP"
        noun="app"
        where={(line) => !project || projectOf(line).toLowerCase() === project.toLowerCase()}
        empty="There were no apps at this time."
      />
    </Page>
  );
}
