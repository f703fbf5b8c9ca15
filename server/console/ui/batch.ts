const pauseMs = 100;

export interface Batch<T> {
  add: (item: T) => void;
  flush: () => void; // delivers what is waiting
}

// batchNewest collects items for a moment, and delivers at most the newest limit of them, oldest first. Drawing a list
// after each event of a burst would freeze the page.
export function batchNewest<T>(limit: number, deliver: (items: T[]) => void): Batch<T> {
  let waiting: T[] = [];
  let timer: number | undefined;
  const flush = (): void => {
    clearTimeout(timer);
    timer = undefined;
    const items = waiting;
    waiting = [];
    if (items.length > 0) deliver(items);
  };
  const add = (item: T): void => {
    waiting.push(item);
    if (waiting.length > limit) waiting.shift();
    timer ??= window.setTimeout(flush, pauseMs);
  };
  return { add, flush };
}
