import { CircleX, FlaskConical, Globe, Info, ListChecks, Rocket, X } from 'lucide-react';
import { type ReactNode, useState } from 'react';
import { counted, sentence, some } from '../format';
import { RehearsalList, RehearseCompose } from '../operations';
import { Opens } from '../parts/action';
import { Card, Empty } from '../parts/card';
import { Ask, Field, numberOf, textOf } from '../parts/dialog';
import { Advanced, Check, Input, Options, Select } from '../parts/resource';
import { ofKinds, useQuery } from '../query';
import { VolumeChoices } from './copies';
import type { Draft, Result } from './draft';
import { selectLine } from './editor';
import { Choice, Effect } from './effect';
import { useOriginals } from './originals';

// doubtsOf returns the warnings that need a confirmation, but for which the server refuses nothing.
function doubtsOf({ plan, risks }: Result): string[] {
  const warnings = plan ? [...plan.warnings, ...plan.apps.flatMap((app) => app.plan?.warnings ?? [])] : [];
  return risks.filter((text) => !warnings.some((w) => w.risk && w.message === text));
}

// questionsOf returns the effects that need a confirmation before the request. The client asks about its risks.
function questionsOf({ result, version }: Draft): string[] {
  if (!result?.plan) return [];
  const { takesOver, closes, baseVersion, changed } = result.plan;
  const replaces =
    version === 0
      ? `the project ${result.name} exists already, and this file replaces its settings`
      : `version ${baseVersion} was deployed while you were editing, and this file replaces it`;
  return [takesOver || (changed && baseVersion > version ? replaces : ''), closes, ...doubtsOf(result)].filter(Boolean);
}

function summarize({ result, current, progress }: Draft): string {
  if (progress || !result) return progress;
  if (!current) return 'The input has changed since this plan.';
  if (!result.plan) return `${counted(result.findings.filter((f) => f.refused).length, 'problem')} to correct`;
  return result.plan.changed ? `Version ${result.plan.version} of ${result.name}` : 'No changes';
}

// Review shows the plan of a draft. Only a plan that the user has seen can be deployed.
export function Review({ draft }: { draft: Draft }): ReactNode {
  const { result, progress, error } = draft;
  const [accepted, setAccepted] = useState('');
  const questions = questionsOf(draft);
  const consents = questions.length === 0 || accepted === questions.join();
  const deploys = draft.current && result?.plan && (result.plan.changed || result.staleImages.length > 0);
  const isCopy = useOriginals().has(result?.name ?? '');
  const blocked = progress !== '' || !consents;
  return (
    <div className="plan">
      <Card
        title="Plan"
        icon={ListChecks}
        hint={<span role="status">{summarize(draft)}</span>}
        actions={
          <button
            className={deploys ? undefined : 'primary'}
            aria-disabled={progress !== ''}
            onClick={() => progress || draft.plan()}
          >
            Show the plan
          </button>
        }
      >
        {error && (
          <p className="error" role="alert">
            {sentence(error)}
          </p>
        )}
        {!result && !error && (
          <Empty icon={ListChecks} title="Nothing changes until you deploy">
            The plan lists each app and volume, where it goes, and what in the file needs attention.
          </Empty>
        )}
        {result && <Findings findings={result.findings} />}
        <Hosts draft={draft} />
        {result?.plan && <Effect plan={result.plan} services={result.services} asked={questions} />}
        {result && result.serverVariables.length > 0 && (
          <p className="muted">Variables from the server: {result.serverVariables.join(', ')}</p>
        )}
        <Choices draft={draft} />
        {questions.length > 0 && (
          <div className="plan-consent">
            {questions.map((text) => (
              <p key={text}>
                <bdi>{sentence(text)}.</bdi>
              </p>
            ))}
            <Choice checked={consents} onChange={(on) => setAccepted(on ? questions.join() : '')}>
              I accept this
            </Choice>
          </div>
        )}
        {deploys && (
          <div className="plan-deploy">
            {!blocked && !isCopy && result.plan!.baseVersion > 0 && (
              <Opens
                label="Rehearse first"
                icon={FlaskConical}
                sends={RehearseCompose.text}
                dialog={() => <RehearseDialog draft={draft} />}
              />
            )}
            <button className="primary" aria-disabled={blocked} onClick={() => blocked || draft.deploy()}>
              <Rocket />
              {progress || (consents ? 'Deploy' : 'Accept the warning to deploy')}
            </button>
          </div>
        )}
      </Card>
    </div>
  );
}

// adviceOf returns the message of a finding. For a local file, it names a way that needs no terminal.
function adviceOf({ key, message }: Result['findings'][number]): string {
  const section = /^(secrets|configs)\..+\.file$/.exec(key)?.[1];
  if (!section) return message;
  const instead =
    section === 'secrets'
      ? 'Write `environment: NAME` instead, and add `NAME=value` to the variables'
      : 'Put its text under `content` instead';
  return message.replace('; run muster up', `. ${instead}. Or run muster up`);
}

function Findings({ findings }: Pick<Result, 'findings'>): ReactNode {
  return [...findings]
    .sort((a, b) => Number(b.refused) - Number(a.refused))
    .map((f, k) => (
      <div key={k} className={f.refused ? 'plan-finding refused' : 'plan-finding'}>
        {f.refused ? <CircleX /> : <Info />}
        <div>
          <span className="unseen">{f.refused ? 'Refused: ' : 'Note: '}</span>
          {f.key && (
            <code>
              <bdi>{f.key}</bdi>
            </code>
          )}
          <bdi>
            {sentence(adviceOf(f))
              .split('`')
              .map((part, n) => (n % 2 === 1 ? <code key={n}>{part}</code> : part))}
          </bdi>
        </div>
        <button className="small" onClick={() => selectLine(f.file, f.line)}>
          {f.line === 0 ? f.file : `${f.file === '.env' ? 'Variables, line' : 'Line'} ${f.line}`}
        </button>
      </div>
    ));
}

function Hosts({ draft }: { draft: Draft }): ReactNode {
  const { input, result } = draft;
  return (
    <div className="row">
      {input.hosts.map((given, k) => (
        <button
          key={k}
          className="small"
          aria-label={`Remove ${given.host.host}`}
          onClick={() => draft.plan({ hosts: input.hosts.filter((other) => other !== given) })}
        >
          <bdi>{given.host.host}</bdi>
          <X />
        </button>
      ))}
      {result?.plan && (
        <Opens
          label="Add domain"
          icon={Globe}
          look="small"
          dialog={() => <HostDialog draft={draft} services={result.services} />}
        />
      )}
    </div>
  );
}

function Choices({ draft }: { draft: Draft }): ReactNode {
  const { input, result } = draft;
  const plan = result?.plan;
  const pulls = [...(result?.missingImages ?? []), ...(result?.staleImages ?? [])];
  const mayHaveOrphans = plan
    ? plan.apps.some((app) => app.action === 'ORPHAN')
    : draft.version > 0 && Boolean(result?.services.length || draft.error);
  return (
    <>
      {(input.prune || mayHaveOrphans) && (
        <Choice checked={input.prune} onChange={(prune) => draft.plan({ prune })}>
          Remove the apps that are not in the file
        </Choice>
      )}
      {plan && plan.baseVersion > 0 && (
        <Choice checked={input.pull} onChange={(pull) => draft.plan({ pull })}>
          Pull the images again
        </Choice>
      )}
      {(input.backup === false || Boolean(plan?.backsUp.length)) && (
        <Choice checked={input.backup === false} onChange={(skip) => draft.plan({ backup: skip ? false : undefined })}>
          Deploy without a backup
        </Choice>
      )}
      {plan?.baseVersion === 0 && (
        <Choice checked={input.close === false} onChange={(open) => draft.plan({ close: open ? false : undefined })}>
          Let other projects connect to its apps
        </Choice>
      )}
      {pulls.length > 0 && (
        <p className="muted">
          Images to pull first: <bdi>{some(pulls)}</bdi>
        </p>
      )}
    </>
  );
}

function HostDialog({ draft, services }: { draft: Draft; services: Result['services'] }): ReactNode {
  const add = (form: FormData): void => {
    const host = { host: textOf(form, 'host').replace(/^https?:\/\/|\/$/gi, ''), port: numberOf(form, 'port') };
    draft.plan({ hosts: [...draft.input.hosts, { service: textOf(form, 'app'), host }] });
  };
  const outer = services.filter((s) => !services.some((other) => other.dependsOn.includes(s.app)));
  return (
    <Ask title="Add a domain" submit="Add" onSubmit={add}>
      <Field label="Domain" hint="Point this name at a node of the cluster. It gets a certificate for HTTPS.">
        <input name="host" required autoFocus autoCapitalize="off" placeholder="shop.example.com" />
      </Field>
      <div className="fields">
        <Select label="App" name="app" defaultValue={(outer.find((s) => s.ports.length > 0) ?? outer[0])?.app}>
          <Options of={services.map((s) => s.app)} />
        </Select>
        <Field label="Port">
          <input name="port" type="number" min={1} max={65535} placeholder="Its first port" />
        </Field>
      </div>
    </Ask>
  );
}

function RehearseDialog({ draft }: { draft: Draft }): ReactNode {
  const mounts = draft.result?.plan?.apps.flatMap((app) => app.plan?.volumes ?? []) ?? [];
  const volumes = new Set(mounts.filter((mount) => mount.volume && mount.use !== 'NEW').map((mount) => mount.volume));
  const project = draft.result?.name ?? '';
  const last = useQuery(RehearsalList, { project }, ofKinds('REHEARSAL')).data?.rehearsals[0];
  const start = (form: FormData): void =>
    draft.deploy({
      only: !form.has('apply'),
      without: form.getAll('without') as string[],
      timeout: textOf(form, 'timeout') || undefined,
      accept: form.has('accept') ? last?.id : undefined,
    });
  return (
    <Ask title="Rehearse this update" submit="Rehearse" onSubmit={start}>
      <p>The project is backed up. An isolated copy runs the present version on that data, and then the new one.</p>
      <Check label="Deploy it if it passes" name="apply" defaultChecked />
      {last?.report?.acceptable && <Check label={`Accept the differences that ${last.id} has found`} name="accept" />}
      <Advanced>
        <Input label="Time limit" name="timeout" placeholder="1h" />
        <VolumeChoices names={[...volumes]} />
      </Advanced>
    </Ask>
  );
}
