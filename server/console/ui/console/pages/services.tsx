import type { ReactNode } from 'react';
import { useConsole, useMay } from '../context';
import { RegisterButton } from '../dialogs/service';
import * as api from '../operations';
import { WhoCan } from '../parts/action';
import { Lines } from '../parts/lines';
import { Page, type Source } from '../parts/page';
import { Sections } from '../parts/sections';
import { useRoute } from '../route';
import { Feed } from '../service/feed';
import { Maintenances } from '../service/maintenances';
import { Status } from '../service/status';

function sourceOf(tab: string | null): Source {
  if (tab === 'list') return { op: api.ServiceList, command: 'muster service list' };
  if (tab === 'maintenances') return { op: api.MaintenanceList, command: 'muster maintenance list' };
  if (tab === 'feed') return { op: api.Feed, command: 'muster registration query' };
  return { op: api.ServiceGroups, command: 'muster service uptime' };
}

export function ServicesPage(): ReactNode {
  const { at } = useConsole();
  const tab = useRoute().params.get('tab');
  const seesFeed = useMay('VIEWER', false, api.Feed.text);
  return (
    <Page
      title="Services"
      below="The programs that muster checks, in its instances and outside."
      source={sourceOf(at ? 'list' : tab)}
      actions={
        <>
          <RegisterButton look="primary" />
          <WhoCan what="register services" />
        </>
      }
    >
      <Sections
        label="View"
        parts={{
          Status: !at && <Status />,
          List: <Lines kind="SERVICE" noun="service" empty="There are no services." />,
          Maintenances: !at && <Maintenances />,
          Feed: !at && seesFeed && <Feed />,
        }}
      />
    </Page>
  );
}
