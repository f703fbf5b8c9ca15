import { Ellipsis, type LucideIcon } from 'lucide-react';
import { type ReactNode, useRef, useState } from 'react';

interface Props {
  label?: string;
  icon?: LucideIcon;
  children: ReactNode;
}

// More folds rarely used controls behind one button. It is hidden when the role leaves none of them.
export function More({ label = 'More actions', icon: Icon = Ellipsis, children }: Props): ReactNode {
  const [open, setOpen] = useState(false);
  const [side, setSide] = useState('');
  const button = useRef<HTMLButtonElement>(null);
  const close = (): void => {
    setOpen(false);
    button.current?.focus(); // a dialog returns the focus to where it was
  };
  const toggle = (): void => {
    setSide(button.current!.getBoundingClientRect().right < 240 ? 'from-left' : '');
    setOpen(!open);
    button.current!.focus(); // Safari does not do so for a click
  };
  return (
    <div
      className="more"
      onKeyDown={(event) => open && event.key === 'Escape' && close()}
      onBlur={(event) => !event.currentTarget.contains(event.relatedTarget) && setOpen(false)}
    >
      <button
        ref={button}
        type="button"
        className="icon"
        aria-label={label}
        title={label}
        aria-expanded={open}
        onClick={toggle}
      >
        <Icon />
      </button>
      <div
        className={`more-list ${side}`}
        hidden={!open}
        tabIndex={-1}
        onClick={(event) => (event.target as Element).closest('a, button') && close()}
      >
        {children}
      </div>
    </div>
  );
}
