import { ArrowUpRight } from 'lucide-react';
import type { ReactNode } from 'react';

// ExternalLink opens an HTTP or HTTPS address in a new tab. Any other address, and one with a wildcard, is only text.
export function ExternalLink({ url }: { url: string }): ReactNode {
  const text = <bdi>{url.replace(/^https?:\/\/|\/$/g, '')}</bdi>;
  if (!/^https?:\/\/[^*]+$/.test(url)) return text;
  return (
    <a className="external" href={url} target="_blank" rel="noreferrer">
      {text}
      <ArrowUpRight />
    </a>
  );
}
