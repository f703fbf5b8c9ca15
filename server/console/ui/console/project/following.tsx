import { CalendarClock, History, RefreshCw, Rocket, Square, Tag } from 'lucide-react';
import type { ReactNode } from 'react';
import { useConsole } from '../context';
import { some } from '../format';
import * as api from '../operations';
import { Action, Opens } from '../parts/action';
import { Card } from '../parts/card';
import { Ask } from '../parts/dialog';
import { Trouble } from '../parts/page';
import { Buttons, None } from '../parts/resource';
import { State, type Verdict } from '../parts/state';
import { Table } from '../parts/table';
import { Ago } from '../parts/time';
import { ofKinds, useQuery } from '../query';
import { Controls, useEdit } from '../settings/edit';
import { flag, text } from '../settings/setting';
import { RehearsalLink, results } from './rehearsal';

type Followed = NonNullable<api.FollowedTagsQuery['projectFollowing']>;

const outcomes: Record<api.TagUpdateOutcome, Verdict> = {
  ...results,
  APPLIED: { state: 'APPLIED', severity: 'OK' },
  ROLLED_BACK: { state: 'ROLLED_BACK', severity: 'IDLE' },
};

function verdictOfTag({ running, latest, rejected }: Followed['tags'][number]): Verdict {
  if (!latest) return { state: 'UNKNOWN', severity: 'IDLE' };
  if (latest === running) return { state: 'UP_TO_DATE', severity: 'OK' };
  return rejected ? { state: 'NOT_TRIED_AGAIN', severity: 'WARNING' } : { state: 'NEW_IMAGE', severity: 'BUSY' };
}

const Digest = ({ of }: { of: string }): ReactNode =>
  of ? <code title={of}>{of.replace('sha256:', '').slice(0, 12)}</code> : <None text="Unknown" />;

// Following shows how a project follows its image tags.
export function Following({ name }: { name: string }): ReactNode {
  const loaded = useQuery(api.FollowedTags, { name }, ofKinds('PROJECT_FOLLOWING', 'PROJECT_VERSION'));
  const f = loaded.data?.projectFollowing ?? undefined;
  const busy = f && f.status !== 'IDLE';
  const actions = (
    <>
      {busy ? (
        <State of={{ state: f.status, severity: 'BUSY' }} />
      ) : (
        <Action label="Check now" icon={RefreshCw} whole op={api.CheckProjectTags} variables={{ name, apply: false }} />
      )}
      <Opens
        label={f?.schedule ? 'Change the schedule' : 'Schedule updates'}
        icon={CalendarClock}
        whole
        dialog={() => <FollowDialog name={name} before={f?.schedule ? f : undefined} />}
      />
      {f?.schedule && (
        <Action label="Stop updates" icon={Square} whole op={api.UnfollowProject} variables={{ name }} asks />
      )}
    </>
  );
  return (
    <>
      <Card
        title="Image tags"
        icon={Tag}
        actions={loaded.data && actions}
        hint={
          <>
            {f?.schedule ? (
              <>
                New images are rehearsed, {f.apply ? 'and applied if they pass' : 'but not applied'}. Next check{' '}
                <Ago at={f.nextAt} /> (<code>{f.schedule}</code>, {f.timeZone}).
              </>
            ) : (
              'The server can check for new images on a schedule, and rehearse them.'
            )}
            {f?.lookedAt && (
              <>
                {' '}
                Last check <Ago at={f.lookedAt} />.
              </>
            )}
          </>
        }
      >
        <Trouble of={loaded} />
        {f?.problem && (
          <p className="error">
            The last check was incomplete: <bdi>{f.problem}</bdi>
          </p>
        )}
        <Table
          label="tags"
          rows={f?.tags}
          id={(t) => `${t.reference}@${t.running}`}
          empty="No app runs an image that was pulled by a tag."
          columns={[
            {
              title: 'Tag',
              long: true,
              cell: (t) => <bdi className="name">{t.reference}</bdi>,
              note: (t) => some(t.apps),
            },
            { title: 'State', cell: (t) => <State of={verdictOfTag(t)} /> },
            { title: 'Running', cell: (t) => <Digest of={t.running} /> },
            { title: 'In the registry', cell: (t) => <Digest of={t.latest} /> },
          ]}
        />
      </Card>
      {f && f.updates.length > 0 && <TagUpdates name={name} of={f} />}
    </>
  );
}

function TagUpdates({ name, of: { updates, tags, status } }: { name: string; of: Followed }): ReactNode {
  const waits = status === 'IDLE' && tags.some((t) => t.latest !== t.running && !t.rejected);
  const apply = (
    <Buttons>
      <Action
        label="Apply"
        about="the update"
        icon={Rocket}
        look="small"
        whole
        op={api.CheckProjectTags}
        variables={{ name, apply: true }}
        command={`muster project follow ${name} --now --apply`}
        asks
      />
    </Buttons>
  );
  return (
    <Card title="Updates from tags" icon={History}>
      <Table
        label="updates"
        rows={updates}
        id={(u) => u.at}
        columns={[
          { title: 'Apps', cell: (u) => <b>{some(u.tags.flatMap((t) => t.apps))}</b> },
          { title: 'Result', cell: (u) => <State of={outcomes[u.outcome]} /> },
          {
            title: 'Details',
            long: true,
            cell: (u) => u.rehearsalId && <RehearsalLink id={u.rehearsalId} />,
            note: (u) => [u.version > 0 && `Version ${u.version}`, u.reason].filter(Boolean).join(' · '),
          },
          { title: 'Found', cell: (u) => <Ago at={u.at} /> },
          { title: 'Actions', cell: (u) => waits && u === updates[0] && u.outcome === 'PASSED' && apply },
        ]}
      />
    </Card>
  );
}

const followFields = {
  schedule: text('Schedule', '', { required: true, hint: '0 4 * * * is every night at 4:00.' }),
  timeZone: text('Time zone', 'UTC', { hint: 'Such as Europe/Berlin.' }),
  apply: flag('Apply updates that pass'),
};

function FollowDialog({ name, before }: { name: string; before?: Followed }): ReactNode {
  const { client } = useConsole();
  const of = before ?? {
    schedule: '0 4 * * *',
    timeZone: Intl.DateTimeFormat().resolvedOptions().timeZone,
    apply: false,
  };
  const read = async (): Promise<Followed | undefined> => {
    const { projectFollowing } = await client.run(api.FollowedTags, { name });
    return projectFollowing?.schedule ? projectFollowing : undefined;
  };
  const subject = { of, read: before && read, fields: followFields };
  const form = useEdit(subject, async (changes, { schedule, timeZone, apply }): Promise<undefined> => {
    await client.run(api.FollowProject, { input: { name, schedule, timeZone, apply, ...changes } });
  });
  return (
    <Ask title={`Automatic updates of ${name}`} submit="Save" onSubmit={form.submit}>
      <p>
        When a tag has moved, the server rehearses the update and sends the result to the alert targets. It does so with
        the rights of your key.
      </p>
      <Controls form={form} names={Object.keys(followFields)} autoFocus />
    </Ask>
  );
}
