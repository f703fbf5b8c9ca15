import { type ReactNode, useEffect, useEffectEvent, useRef, useState } from 'react';
import { useConsole } from '../context';
import { handedOver, handOver } from '../handover';
import { Page } from '../parts/page';

// ApiPage shows the playground, which loads only now. It shares the session of this tab.
export function ApiPage(): ReactNode {
  const [operation] = useState(handedOver);
  useEffect(() => handOver(undefined), []);
  const say = useEffectEvent(useConsole().say);
  const frame = useRef<HTMLIFrameElement>(null);
  useEffect(() => {
    const playground = frame.current;
    return () => {
      if (!playground?.hasAttribute('data-listening')) return;
      say('The subscription of the API page has ended. To keep one running, open that page in another browser tab.');
    };
  }, []);
  return (
    <Page title="API">
      <iframe
        ref={frame}
        className="playground"
        title="GraphiQL"
        src="playground/"
        data-query={operation?.query}
        data-variables={operation?.variables}
      />
    </Page>
  );
}
