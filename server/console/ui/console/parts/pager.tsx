import type { ReactNode } from 'react';

interface Props {
  page: number; // from 0
  pages: number;
  onPrevious: () => void;
  onNext: () => void;
}

export function Pager({ page, pages, onPrevious, onNext }: Props): ReactNode {
  if (pages < 2) return null;
  const isFirst = page === 0;
  const isLast = page === pages - 1;
  return (
    <span className="row pager">
      <button aria-disabled={isFirst} onClick={isFirst ? undefined : onPrevious}>
        Previous
      </button>
      {page + 1} of {pages}
      <button aria-disabled={isLast} onClick={isLast ? undefined : onNext}>
        Next
      </button>
    </span>
  );
}
