import type { ReactNode } from 'react';
import { useConsole, useMay } from '../context';
import { sentence, word } from '../format';
import type { AccountFragment, ExplanationFragment } from '../operations';
import { hrefOf, kindOf } from '../route';
import { RawAction, WhoCan } from './action';
import { Code } from './copy';
import { Name, State } from './state';
import { Time } from './time';

type Remedy = ExplanationFragment['remedies'][number];

function Reason({ text }: { text: string }): ReactNode {
  const [first, ...output] = text.split('\n');
  return (
    <li>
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

// Remedies shows mutations as buttons, other objects as links, and the rest as text with its command.
function Remedies({ of }: { of: ExplanationFragment }): ReactNode {
  const { at } = useConsole();
  const whole = of.kind === 'CLUSTER' || of.kind === 'IMAGE';
  const may = useMay('OPERATOR', whole);
  const written = at ? [] : of.remedies.filter((r) => !r.mutation && !r.object);
  const mutations = at ? [] : of.remedies.filter((r) => r.mutation);
  const links = of.remedies.filter((r) => r.object);
  return (
    <>
      {written.length > 0 && (
        <ul className="steps" aria-label="What to do">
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
            <a key={r.text} className="button" href={hrefOf(kindOf(r.object), r.object, tabOf(r))}>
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

// Problem is an entry of the first page.
export function Problem({ of }: { of: ExplanationFragment }): ReactNode {
  const page = hrefOf(of.kind, of.id);
  const title = <bdi>{sentence(of.summary)}</bdi>;
  return (
    <article className={`card problem ${of.severity.toLowerCase()}`} data-id={of.id}>
      <div className="row heading">
        <State of={of} />
        <h3>{page ? <a href={page}>{title}</a> : title}</h3>
      </div>
      <ul className="reasons">
        {of.because.map((text, k) => (
          <Reason key={k} text={text} />
        ))}
      </ul>
      <Remedies of={of} />
    </article>
  );
}

// Why explains the object of a page.
export function Why({ of, loaded }: { of: AccountFragment; loaded?: number }): ReactNode {
  const { at } = useConsole();
  const { cause } = of;
  return (
    <section className={`card why ${of.severity.toLowerCase()}`} aria-label="Why" data-id={of.id}>
      <p>
        <b>
          <bdi>{sentence(of.summary)}</bdi>
        </b>
        {loaded && !at && (
          <span className="muted">
            {' '}
            · as of <Time at={new Date(loaded).toISOString()} />
          </span>
        )}
      </p>
      <ul className="reasons">
        {of.because.map((text, k) => (
          <Reason key={k} text={text} />
        ))}
      </ul>
      {cause && (
        <p className="muted">
          Since <Time at={cause.at} />, when {cause.kind.toLowerCase()}{' '}
          <Name
            kind={cause.kind}
            id={cause.kind === 'NODE' ? cause.objectName : cause.objectId}
            name={cause.objectName}
          />{' '}
          {cause.status === cause.previousStatus ? 'changed' : `became ${word(cause.status).toLowerCase()}`}, by{' '}
          <bdi>{cause.actor}</bdi>: <bdi>{cause.reason}</bdi>
        </p>
      )}
      <Remedies of={of} />
    </section>
  );
}
