import { type ReactNode, useState } from 'react';
import { useConsole } from '../context';
import * as api from '../operations';
import { Code } from '../parts/copy';
import { Ask, textOf } from '../parts/dialog';
import { brief, Input, Options, Select } from '../parts/resource';
import { Controls, useEdit } from '../settings/edit';
import { text } from '../settings/setting';

export type AlertTarget = NonNullable<api.AlertListQuery['alerting']>['targets'][number];

// The form of the URL of each service.
const forms: Record<string, string> = {
  Webhook: 'https://HOST/PATH',
  Mail: 'smtp://USER:PASSWORD@HOST?from=ADDRESS&to=ADDRESS',
  Discord: 'discord://TOKEN@WEBHOOK_ID',
  'Google Chat': 'googlechat://HOST/v1/spaces/SPACE/messages?key=KEY&token=TOKEN',
  Gotify: 'gotify://HOST/TOKEN',
  Matrix: 'matrix://:ACCESS_TOKEN@HOST?rooms=ROOM',
  Mattermost: 'mattermost://HOST/TOKEN',
  ntfy: 'ntfy://USER:PASSWORD@HOST/TOPIC',
  Pushover: 'pushover://:API_TOKEN@USER_KEY',
  Slack: 'slack://hook:T000-B000-TOKEN@webhook',
  Teams: 'teams://?host=ENCODED_WORKFLOW_URL',
  Telegram: 'telegram://BOT_TOKEN@telegram?chats=CHAT_ID',
  Heartbeat: 'https://HOST/PATH',
};

// These services also take the https URL that they show.
const webAddresses: Record<string, string> = {
  ntfy: 'The web address of the topic',
  Teams: 'The https URL of the workflow',
};

export function serviceOf({ service, heartbeatEvery }: AlertTarget): string {
  if (heartbeatEvery !== '0s') return 'Heartbeat';
  return Object.keys(forms).find((name) => forms[name]!.startsWith(service.replace(/s$/, ''))) ?? service;
}

// ntfyURL turns the web address of a topic, which ntfy shows, into the URL that sends to it.
function ntfyURL(typed: string): string {
  const [, scheme, rest] = /^(https?):\/\/([^#]*)/i.exec(typed) ?? [];
  if (!scheme || !rest) return typed;
  if (scheme.toLowerCase() === 'https') return `ntfy://${rest}`;
  return `ntfy://${rest}${rest.includes('?') ? '&' : '?'}disabletls=yes`;
}

const targetFields = {
  name: text('Name', 'on-call', { required: true }),
  after: text('Send after', '', { required: true, hint: 'How long a problem must last.' }),
  heartbeatEvery: text('Interval', '', {
    required: true,
    hint: 'The URL gets a request this often, so that a monitor notices when the server is down.',
  }),
};

const newTarget = { name: '', after: '30s', heartbeatEvery: '1m' };

const valuesOfTarget = ({ name, after, heartbeatEvery }: typeof newTarget): typeof newTarget => ({
  name,
  after: brief(after),
  heartbeatEvery: brief(heartbeatEvery),
});

export function AlertTargetDialog({ target }: { target?: AlertTarget }): ReactNode {
  const { client, say } = useConsole();
  const [service, setService] = useState(target ? serviceOf(target) : 'Webhook');
  const beats = service === 'Heartbeat';
  const services = Object.keys(forms).filter((name) => !target || (name === 'Heartbeat') === beats);
  const time = beats ? 'heartbeatEvery' : 'after';
  const fields = {
    ...targetFields,
    url: text('URL', target && 'It cannot be read back: enter it again', {
      required: true,
      hint: webAddresses[service] ? `${webAddresses[service]}, or ${forms[service]}` : forms[service],
    }),
  };
  const read = async (): Promise<AlertTarget | undefined> =>
    (await client.run(api.AlertList, {})).alerting?.targets.find(({ name }) => name === target?.name);
  const subject = { of: target ?? newTarget, read: target && read, fields, valuesOf: valuesOfTarget };
  const form = useEdit(subject, async (changes, present): Promise<ReactNode> => {
    const { name, url, ...times } = { url: '', ...valuesOfTarget(present), ...changes };
    const input = { name, url: service === 'ntfy' ? ntfyURL(url) : url, replace: Boolean(target), [time]: times[time] };
    const { signingKey } = (await client.run(api.AlertTargetSave, { input })).addAlertTarget!;
    say(`Saved ${name}.`);
    if (!signingKey) return null;
    return (
      <Ask title={`Signing key of ${name}`}>
        <p>Your program can verify the messages with this key. It is shown only now.</p>
        <Code text={signingKey} what="the key" />
      </Ask>
    );
  });
  return (
    <Ask title={target ? `Edit ${target.name}` : 'Add a target'} submit="Save" onSubmit={form.submit}>
      {!target && <Controls form={form} names={['name']} autoFocus />}
      <Select label="Service" value={service} onChange={(e) => setService(e.target.value)}>
        <Options of={services} />
      </Select>
      <Controls form={form} names={['url']} />
      <Controls form={form} names={[time]} />
    </Ask>
  );
}

export function SilenceDialog({ subject }: { subject?: string }): ReactNode {
  const { client, say } = useConsole();
  const submit = async (form: FormData): Promise<undefined> => {
    const input = {
      subject: textOf(form, 'subject') || undefined,
      duration: textOf(form, 'duration'),
      reason: textOf(form, 'reason'),
    };
    await client.run(api.AlertSilenceSet, { input });
    say(`Silenced ${input.subject ?? 'everything'} for ${input.duration}.`);
  };
  return (
    <Ask title="Silence alerts" submit="Silence" onSubmit={submit}>
      <p>A problem that outlasts the silence is sent then.</p>
      <div className="fields">
        <Input
          label="Subject"
          name="subject"
          autoFocus
          defaultValue={subject}
          placeholder="Everything"
          hint="An app, service, job, project, node or target."
        />
        <Input label="Duration" name="duration" required defaultValue="1h" hint="Such as 30m, 8h or 2d." />
      </div>
      <Input label="Note" name="reason" maxLength={200} placeholder="Planned maintenance" />
    </Ask>
  );
}
