import type { ReactNode } from 'react';
import { useConsole } from '../context';
import type { Loaded } from '../query';
import { Page, Trouble } from './page';
import { Timeline } from './timeline';

interface Props {
  id: string;
  above: ReactNode;
  of: Loaded<unknown>;
  actions?: ReactNode; // for an object that no longer exists
}

// Missing is the page of an object that has not been loaded, or does not exist.
export function Missing({ id, above, of, actions }: Props): ReactNode {
  const { at } = useConsole();
  return (
    <Page title={id} above={above} actions={of.data !== undefined && actions}>
      <Trouble of={of} />
      {of.data !== undefined && (
        <>
          <p>{at ? 'It did not exist at this time.' : 'It does not exist, or no longer.'}</p>
          <h2>What the change log has about it</h2>
          <Timeline filter={{ objectId: id }} logId={id} />
        </>
      )}
    </Page>
  );
}
