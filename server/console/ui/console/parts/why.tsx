import { CircleCheck, CirclePause, Loader, OctagonAlert, TriangleAlert } from 'lucide-react';
import { type ReactNode, useMemo } from 'react';
import { useConsole, useMay } from '../context';
import { sentence } from '../format';
import type { AccountFragment, ExplanationFragment } from '../operations';
import { beginsWithWord, distinct, hasAge, headline, prose, saysOnlyHealthy } from '../prose';
import { href, hrefOf, kindOf } from '../route';
import { RawAction, WhoCan } from './action';
import { Code } from './copy';
import { Ago, Time } from './time';

type Remedy = ExplanationFragment['remedies'][number];

function Reason({ text }: { text: string }): ReactNode {
  const [first, ...output] = prose(text).split('\n');
  return (
    <li className={beginsWithWord(text) ? 'sentence' : undefined}>
      <bdi>{first}</bdi>
      {output.length > 0 && <pre>{output.join('\n')}</pre>}
    </li>
  );
}

// tabOf returns the part of an object's page that does the same as a command.
function tabOf({ command }: Remedy): Record<string, string> {
  if (command.startsWith('muster logs ')) return { tab: 'logs' };
  return command.startsWith('muster app history ') ? { tab: 'releases' } : {};
}

// pageOf returns the address of the page that a remedy refers to, if there is one.
function pageOf(remedy: Remedy): string | undefined {
  if (remedy.object) return hrefOf(kindOf(remedy.object), remedy.object, tabOf(remedy));
  const project = /^muster project show (\S+)$/.exec(remedy.command)?.[1];
  return project && href('projects', project);
}

// Remedies shows mutations as buttons, other objects as links, and the rest as text with its command.
function Remedies({ of }: { of: ExplanationFragment }): ReactNode {
  const { at } = useConsole();
  const whole = !['NODE', 'INSTANCE', 'SERVICE', 'APP', 'JOB', 'PROJECT'].includes(of.kind);
  const may = useMay('OPERATOR', whole);
  const written = at ? [] : of.remedies.filter((r) => !r.mutation && !pageOf(r));
  const mutations = at ? [] : of.remedies.filter((r) => r.mutation);
  const links = of.remedies.filter(pageOf);
  return (
    <>
      {written.length > 0 && (
        <ul className="bare-list steps" aria-label="What to do">
          {written.map((r) => (
            <li key={r.text}>
              <bdi>{sentence(r.command ? r.text.replace(r.command, '') : r.text)}</bdi>
              {r.command && <Code text={r.command} />}
            </li>
          ))}
        </ul>
      )}
      {mutations.length + links.length > 0 && (
        <div className="row remedies">
          {mutations.map((r) => (
            <RawAction
              key={r.mutation}
              label={r.title}
              role={r.requires ?? undefined}
              look={r.affects ? undefined : 'primary'}
              whole={whole}
              mutation={r.mutation}
              affects={r.affects}
              command={r.command}
            />
          ))}
          {links.map((r) => (
            <a key={r.text} className="button" href={pageOf(r)}>
              {r.title}
            </a>
          ))}
          {!may && mutations.length > 0 && (
            <WhoCan
              whole={whole}
              what={mutations.map((r) => r.title.charAt(0).toLowerCase() + r.title.slice(1)).join(', or ')}
            />
          )}
        </div>
      )}
    </>
  );
}

const icons = { OK: CircleCheck, IDLE: CirclePause, BUSY: Loader, WARNING: TriangleAlert, CRITICAL: OctagonAlert };

function Explanation({ of, children }: { of: ExplanationFragment; children: ReactNode }): ReactNode {
  const Icon = icons[of.severity];
  return (
    <>
      <span className={`emblem ${of.severity.toLowerCase()}`} role="img" aria-label={of.severity.toLowerCase()}>
        <Icon />
      </span>
      <div className="row heading">{children}</div>
      <ul className="bare-list reasons">
        {distinct(of.because).map((text, k) => (
          <Reason key={k} text={text} />
        ))}
      </ul>
      <Remedies of={of} />
    </>
  );
}

// Problem is an entry of the first page.
export function Problem({ of }: { of: ExplanationFragment }): ReactNode {
  const page = of.kind === 'JOB' ? href('jobs', of.name) : hrefOf(of.kind, of.id);
  const [text, detail] = headline(of.summary);
  const title = <bdi>{sentence(text)}</bdi>;
  return (
    <article className={`card problem ${of.severity.toLowerCase()}`} data-id={of.id}>
      <Explanation of={of}>
        <h3>{page ? <a href={page}>{title}</a> : title}</h3>
        <span className="muted">{detail}</span>
      </Explanation>
    </article>
  );
}

// Notice is a missing precaution, or a state that may be intended. It shows its remedies on request.
export function Notice({ of }: { of: ExplanationFragment }): ReactNode {
  const title = <bdi>{sentence(prose(of.summary))}</bdi>;
  if (of.because.length + of.remedies.length === 0) return <p className="muted">{title}</p>;
  return (
    <details data-code={of.code}>
      <summary className="muted">{title}</summary>
      <ul className="bare-list reasons">
        {of.because.map((text) => (
          <Reason key={text} text={text} />
        ))}
      </ul>
      <Remedies of={of} />
    </details>
  );
}

// Remarks stands in the place of Why on the page of a healthy service. It shows only what the state does not say.
export function Remarks({ of }: { of: ExplanationFragment }): ReactNode {
  const reasons = distinct(of.because).filter((reason) => !saysOnlyHealthy(reason));
  if (reasons.length + of.remedies.length === 0) return null;
  return (
    <section className="card remarks" aria-label="Remarks">
      <ul className="bare-list reasons">
        {reasons.map((text) => (
          <Reason key={text} text={text} />
        ))}
      </ul>
      <Remedies of={of} />
    </section>
  );
}

// Why explains the object of a page.
export function Why({ of }: { of: AccountFragment }): ReactNode {
  const { cluster } = useConsole();
  // Ages in the text count from when it was loaded.
  const { hasAges, loadedAt } = useMemo(
    () => ({
      hasAges: [of.summary, ...of.because].some(hasAge),
      loadedAt: new Date(cluster.now()).toISOString(),
    }),
    [of, cluster],
  );
  const [title, detail] = headline(of.summary);
  return (
    <section className={`card why ${of.severity.toLowerCase()}`} aria-label="Why" data-id={of.id}>
      <Explanation of={of}>
        <b>
          <bdi>{sentence(title)}</bdi>
        </b>
        <span className="muted">{detail}</span>
        <small className="muted since">
          {hasAges ? (
            <>
              As of <Time at={loadedAt} />
            </>
          ) : (
            of.cause && (
              <>
                Changed <Ago at={of.cause.at} />
              </>
            )
          )}
        </small>
      </Explanation>
    </section>
  );
}
