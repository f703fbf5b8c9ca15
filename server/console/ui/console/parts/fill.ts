import { type RefObject, useLayoutEffect } from 'react';

// useRestOfWindow sets the property --taken of an element to the height of the page above and below it.
export function useRestOfWindow(ref: RefObject<HTMLElement | null>): void {
  useLayoutEffect(() => {
    const element = ref.current;
    const main = element?.closest('main');
    if (!element || !main) return;
    const measure = (): void => {
      const taken = element.getBoundingClientRect().top + scrollY + parseFloat(getComputedStyle(main).paddingBottom);
      element.style.setProperty('--taken', `${Math.ceil(taken)}px`);
    };
    measure();
    const observer = new ResizeObserver(() => requestAnimationFrame(measure));
    observer.observe(main);
    observer.observe(element);
    return () => observer.disconnect();
  });
}
