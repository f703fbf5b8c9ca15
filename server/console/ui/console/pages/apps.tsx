import type { ReactNode } from 'react';
import { useMay } from '../context';
import { AppList } from '../operations';
import { Opens, WhoCan } from '../parts/action';
import { DeployDialog } from '../parts/deploy';
import { Lines } from '../parts/lines';
import { Page } from '../parts/page';

export function AppsPage(): ReactNode {
  const sees = useMay('VIEWER', true);
  return (
    <Page
      title="Apps"
      source={{ op: AppList, command: 'muster app list' }}
      actions={
        <>
          <Opens label="Deploy an app" look="primary" whole dialog={() => <DeployDialog />} />
          <WhoCan whole what="deploy apps" />
        </>
      }
    >
      <Lines
        kind="APP"
        noun="app"
        empty={
          sees
            ? 'There are no apps. An app is a number of equal replicas that muster keeps running and updates without an outage.'
            : 'Apps span machines, so only a key for the whole cluster sees them.'
        }
      />
    </Page>
  );
}
