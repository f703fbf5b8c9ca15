import type { LucideIcon } from 'lucide-react';
import type { ReactNode } from 'react';

interface CardProps {
  title: ReactNode;
  icon?: LucideIcon;
  hint?: ReactNode; // below the title
  actions?: ReactNode;
  children?: ReactNode; // a table among them reaches from edge to edge
}

// Card is a part of a page with a heading.
export function Card({ title, icon: Icon, hint, actions, children }: CardProps): ReactNode {
  return (
    <section className="card titled">
      <div className="row card-head">
        <div>
          <h2>
            {Icon && <Icon />}
            {title}
          </h2>
          {hint && <p className="muted">{hint}</p>}
        </div>
        {actions && <div className="row">{actions}</div>}
      </div>
      {children}
    </section>
  );
}

export const Emblem = ({ icon: Icon }: { icon: LucideIcon }): ReactNode => (
  <span className="emblem">
    <Icon />
  </span>
);

interface EmptyProps {
  icon: LucideIcon;
  title: string;
  actions?: ReactNode;
  children?: ReactNode;
}

// Empty stands for a list without entries: it says what they are for, and offers the first step.
export function Empty({ icon, title, actions, children }: EmptyProps): ReactNode {
  return (
    <div className="empty">
      <Emblem icon={icon} />
      <b>{title}</b>
      {children && <p>{children}</p>}
      {actions && <div className="row">{actions}</div>}
    </div>
  );
}
