import { ShieldAlert, ShieldCheck } from 'lucide-react';
import { type ReactNode, useState } from 'react';
import { messageOf } from '../../session';
import { useConsole } from '../context';
import { quoted } from '../format';
import * as api from '../operations';
import { useQuery } from '../query';
import { Opens, WhoCan } from './action';
import { BackupReport, useBackupStatus } from './backup-report';
import { Code } from './copy';
import { Ask, textOf } from './dialog';
import { Trouble } from './page';
import { Input, pollEvery, Select, Subject } from './resource';

type Target = NonNullable<api.DataTargetQuery['volumeBackupTarget']>;

const admin = { role: 'ADMIN', whole: true };

// BackupTarget shows where backups go, or offers to set that up.
export function BackupTarget(): ReactNode {
  const loaded = useQuery(api.DataTarget, {}, (update) => update.accessChanged, pollEvery);
  const target = loaded.data?.volumeBackupTarget;
  const status = useBackupStatus();
  if (!target) return <Trouble of={loaded} />;
  const dialog = (): ReactNode => <TargetDialog target={target} />;
  if (!target.place || !target.hasKey) {
    return (
      <div className="card row res-banner">
        <Subject
          icon={ShieldAlert}
          name="Backups are not set up"
          note={
            target.place
              ? 'They have a destination, but no key yet.'
              : 'Apps, secrets, images and volumes are lost with their node, unless a directory or an S3 bucket has them.'
          }
        />
        <WhoCan {...admin} what="set them up" />
        <Opens label="Set up backups" look="primary" {...admin} dialog={dialog} />
      </div>
    );
  }
  const onlyVolumes = status?.place === '';
  return (
    <div className="card row res-banner">
      <Subject
        icon={onlyVolumes || status?.failure ? ShieldAlert : ShieldCheck}
        name={onlyVolumes ? 'Encrypted backups of volumes only' : 'Encrypted backups'}
        note={target.place + (target.byFlag ? ' (set by --volume-backup-to)' : '')}
      />
      <div className="row">
        {onlyVolumes ? (
          <Opens label="Back up everything" look="small" {...admin} dialog={dialog} />
        ) : (
          <Opens
            label="Contents"
            look="small"
            role="VIEWER"
            whole
            dialog={() => (
              <Ask title="Contents of the backups" leave="Close">
                <BackupReport />
              </Ask>
            )}
          />
        )}
        <Opens label="Find backups" look="small" whole dialog={() => <ScanDialog />} />
        <Opens label="Show key" look="small" {...admin} dialog={() => <RevealDialog />} />
        {!target.byFlag && <Opens label="Change destination" look="small" {...admin} dialog={dialog} />}
      </div>
    </div>
  );
}

function readPlace(form: FormData): api.SetUpBackupsInput {
  if (form.has('directory')) return { place: textOf(form, 'directory') };
  const settings = ['endpoint', 'region', 'credentials']
    .filter((name) => textOf(form, name))
    .map((name) => `${name}=${textOf(form, name)}`)
    .join('&');
  return {
    place: `s3://${textOf(form, 'bucket').replace(/^s3:\/\//, '')}${settings && `?${settings}`}`,
    accessKeyId: textOf(form, 'id'),
    secretAccessKey: textOf(form, 'secret'),
  };
}

function PlaceFields({ place, hasCredentials }: Target): ReactNode {
  const [, bucket, query] = /^s3:\/\/([^?]*)(.*)$/.exec(place) ?? [];
  const settings = new URLSearchParams(query);
  const [kind, setKind] = useState(bucket ? 's3' : 'directory');
  return (
    <>
      <Select label="Destination" autoFocus value={kind} onChange={(e) => setKind(e.target.value)}>
        <option value="directory">Directory of the server</option>
        <option value="s3">S3 bucket</option>
      </Select>
      {kind === 'directory' ? (
        <Input
          label="Directory"
          name="directory"
          required
          defaultValue={bucket ? '' : place}
          placeholder="/srv/backups"
          hint="Use another disk than that of the volumes. Several servers must share it."
        />
      ) : (
        <>
          <Input label="Bucket" name="bucket" required defaultValue={bucket} placeholder="BUCKET/PREFIX" />
          <div className="fields">
            <Input
              label="Endpoint"
              name="endpoint"
              type="url"
              defaultValue={settings.get('endpoint') ?? ''}
              placeholder="Amazon S3"
            />
            <Input label="Region" name="region" defaultValue={settings.get('region') ?? ''} placeholder="Automatic" />
            <Input
              label="Access key"
              name="id"
              required={hasCredentials}
              placeholder={hasCredentials ? 'Enter it again' : 'That of the server'}
            />
            <Input label="Secret key" name="secret" type="password" required={hasCredentials} />
          </div>
          <input type="hidden" name="credentials" value={settings.get('credentials') ?? ''} />
        </>
      )}
    </>
  );
}

function TargetDialog({ target }: { target: Target }): ReactNode {
  const { client } = useConsole();
  const [commands, setCommands] = useState('');
  const submit = async (form: FormData): Promise<ReactNode> => {
    const input = target.byFlag ? { place: target.place } : readPlace(form);
    if (textOf(form, 'key')) await client.run(api.DataSetKey, { key: textOf(form, 'key') });
    try {
      const { setUpBackups } = await client.run(api.SetUpBackups, { input });
      return <SetUpDialog place={input.place} text={setUpBackups!.key!} />;
    } catch (cause) {
      const [reason, ...lines] = messageOf(cause).split('\n');
      setCommands(lines.join('\n'));
      throw lines.length > 0 ? new Error(reason) : cause;
    }
  };
  return (
    <Ask title="Set up backups" submit="Save" onSubmit={submit}>
      <p>
        Backs up the server with its images and files after each change, and all volumes daily. Apps pause briefly for
        that. Each node needs restic.
        {target.place && target.hasKey && ' Existing backups are not copied to a new destination.'}
      </p>
      {!target.byFlag && <PlaceFields {...target} />}
      {!target.hasKey && (
        <Input
          label="Key of existing backups"
          name="key"
          type="password"
          hint="Only to read the backups of a previous cluster. Leave it empty to create a key."
        />
      )}
      {commands && <Code text={commands} what="the commands" />}
    </Ask>
  );
}

function SetUpDialog({ place, text }: { place: string; text: string }): ReactNode {
  return (
    <KeyDialog text={text}>
      <p>
        Keep this command too{place.startsWith('s3://') && ', and the credentials of the bucket'}. On a blank machine
        with muster and restic, it restores the server, apps and volumes. Files outside of volumes have no backup.
      </p>
      <Code text={`muster backup recover ${quoted(place)}`} />
      <BackupReport />
    </KeyDialog>
  );
}

function KeyDialog({ text, children }: { text: string; children?: ReactNode }): ReactNode {
  return (
    <Ask title="Store the key of your backups" leave="I have stored it">
      <p>
        Keep it outside of the cluster, such as in a password manager. If the server is lost, nobody can read the
        backups without it.
      </p>
      <Code text={text} what="the key" />
      {children}
    </Ask>
  );
}

function RevealDialog(): ReactNode {
  const { client } = useConsole();
  const reveal = async (): Promise<ReactNode> => (
    <KeyDialog text={(await client.run(api.DataRevealKey, {})).revealVolumeBackupKey!.key!} />
  );
  return (
    <Ask title="Show the key of the backups?" submit="Show" onSubmit={reveal}>
      <p>The audit log records this.</p>
    </Ask>
  );
}

function ScanDialog(): ReactNode {
  const { client, say } = useConsole();
  const submit = async (): Promise<undefined> => {
    const { volumeBackupPlace } = await client.run(api.DataPlace, {});
    const names = new Set(volumeBackupPlace?.lines.flatMap((line) => line.volumes));
    if (names.size === 0) throw new Error('The destination has no backups of volumes. Check that it is mounted.');
    for (const name of names) await client.run(api.DataScan, { name });
    say('Reading the backups. They appear in the list.');
  };
  return (
    <Ask title="Find backups" submit="Find" onSubmit={submit}>
      <p>Finds the backups at the destination that this server does not know, such as those of a previous cluster.</p>
    </Ask>
  );
}
