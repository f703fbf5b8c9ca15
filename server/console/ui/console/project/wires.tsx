import { type ReactNode, useEffect, useRef, useState } from 'react';

// Wire connects two elements by their data-box.
export interface Wire {
  from: string;
  to: string;
  look: 'live' | 'idle' | 'broken' | 'needs';
}

// outlineOf returns the path of a wire with its arrowhead. An app needs only apps below it.
function outlineOf(a: DOMRect, b: DOMRect, needs: boolean): string {
  const arrow = 'm-5 -4l5 4l-5 4';
  const distance = b.top - a.bottom;
  if (needs && distance < b.height) return `M${a.left + a.width / 2} ${a.bottom}V${b.top - 2}m-4 -5l4 5l4 -5`;
  if (needs) {
    const lane = a.left - Math.min(6 + distance / 24, 28);
    return `M${a.left} ${a.bottom - 18}H${lane}q-8 0 -8 8V${b.top + 12}q0 8 8 8H${b.left - 2}${arrow}`;
  }
  const start = a.top + a.height / 2;
  const end = b.top + b.height / 2;
  const middle = (a.right + b.left) / 2 - 4;
  return `M${a.right} ${start}C${middle} ${start} ${middle} ${end} ${b.left - 9} ${end}h7${arrow}`;
}

// Wires draws lines between the boxes in its parent. The texts of the boxes say the same.
export function Wires({ wires, chosen }: { wires: Wire[]; chosen?: string }): ReactNode {
  const svg = useRef<SVGSVGElement>(null);
  const [boxes, setBoxes] = useState(new Map<string, DOMRect>());
  const ends = wires.map((wire) => wire.from + wire.to).join();
  useEffect(() => {
    const parent = svg.current!.parentElement!;
    const elements = [...parent.querySelectorAll<HTMLElement>('[data-box]')];
    const observer = new ResizeObserver(() =>
      setBoxes(
        new Map(
          elements.map((e) => [e.dataset.box!, new DOMRect(e.offsetLeft, e.offsetTop, e.offsetWidth, e.offsetHeight)]),
        ),
      ),
    );
    for (const element of [parent, ...elements]) observer.observe(element);
    return () => observer.disconnect();
  }, [ends]);
  return (
    <svg ref={svg} className="picture-wires" aria-hidden>
      {wires.map(({ from, to, look }) => {
        const a = boxes.get(from);
        const b = boxes.get(to);
        const faint = chosen && chosen !== from && chosen !== to;
        return (
          a &&
          b && (
            <path
              key={`${from} ${to}`}
              className={look}
              opacity={faint ? 0.35 : 1}
              d={outlineOf(a, b, look === 'needs')}
            />
          )
        );
      })}
    </svg>
  );
}
