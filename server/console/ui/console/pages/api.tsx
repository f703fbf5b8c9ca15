import { type ReactNode, useEffect, useState } from 'react';
import { handedOver, handOver } from '../handover';
import { Page } from '../parts/page';

// ApiPage shows the playground, which loads only now. It shares the session of this tab.
export function ApiPage(): ReactNode {
  const [operation] = useState(handedOver);
  useEffect(() => handOver(undefined), []);
  return (
    <Page title="API">
      <iframe
        className="playground"
        title="GraphiQL"
        src="playground/"
        data-query={operation?.query}
        data-variables={operation?.variables}
      />
    </Page>
  );
}
