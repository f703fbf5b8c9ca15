import type { ReactNode } from 'react';
import { LaunchButton } from '../dialogs/launch';
import { TerminateByLabelButton } from '../dialogs/terminate';
import { InstanceList } from '../operations';
import { WhoCan } from '../parts/action';
import { Lines } from '../parts/lines';
import { Page } from '../parts/page';

export function InstancesPage(): ReactNode {
  return (
    <Page
      title="Instances"
      below="The containers on your nodes."
      source={{ op: InstanceList, command: 'muster instance list' }}
      actions={
        <>
          <TerminateByLabelButton />
          <LaunchButton look="primary" />
          <WhoCan what="launch instances" />
        </>
      }
    >
      <Lines kind="INSTANCE" noun="instance" empty="There are no instances." />
    </Page>
  );
}
