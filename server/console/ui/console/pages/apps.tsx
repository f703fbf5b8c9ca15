import { Box, Plus } from 'lucide-react';
import type { ReactNode } from 'react';
import { useConsole, useMay } from '../context';
import { AppList } from '../operations';
import { WhoCan } from '../parts/action';
import { Empty } from '../parts/card';
import { Lines } from '../parts/lines';
import { Page } from '../parts/page';
import { href } from '../route';
import { SettingsEditor } from '../settings/editor';

export function AppsPage(): ReactNode {
  const { at } = useConsole();
  const sees = useMay('VIEWER', true);
  const may = useMay('OPERATOR', true) && !at;
  return (
    <Page
      title="Apps"
      source={{ op: AppList, command: 'muster app list' }}
      actions={
        <>
          {may && (
            <a className="button primary" href={href('new-app')}>
              <Plus />
              Deploy an app
            </a>
          )}
          <WhoCan whole what="deploy apps" />
        </>
      }
    >
      <Lines
        kind="APP"
        noun="app"
        empty={
          sees ? (
            <Empty icon={Box} title="There are no apps">
              An app is a number of identical replicas that muster keeps running and updates one by one.
            </Empty>
          ) : (
            'Apps span nodes, so only a key for the whole cluster sees them.'
          )
        }
      />
    </Page>
  );
}

export function NewAppPage(): ReactNode {
  const { at } = useConsole();
  const may = useMay('OPERATOR', true);
  return (
    <Page
      title="Deploy an app"
      above={<a href={href('apps')}>Apps</a>}
      below="A name and an image are enough. All settings but the name can be changed later."
    >
      <WhoCan whole what="deploy apps" />
      {may && (at ? <p className="empty">Go back to now to deploy an app.</p> : <SettingsEditor />)}
    </Page>
  );
}
