import { ShieldAlert, ShieldCheck } from 'lucide-react';
import { type ReactNode, useState } from 'react';
import { useConsole } from '../context';
import * as api from '../operations';
import { useQuery } from '../query';
import { Opens, WhoCan } from './action';
import { Code } from './copy';
import { Ask, Field, textOf } from './dialog';
import { Trouble } from './page';
import { Input, pollEvery, Subject } from './resource';

type Target = NonNullable<api.DataTargetQuery['volumeBackupTarget']>;

const admin = { role: 'ADMIN', whole: true };

// BackupTarget shows where the backups of volumes go, or offers to set that up.
export function BackupTarget(): ReactNode {
  const loaded = useQuery(api.DataTarget, {}, (update) => update.accessChanged, pollEvery);
  const target = loaded.data?.volumeBackupTarget;
  if (!target) return <Trouble of={loaded} />;
  const dialog = (): ReactNode => <TargetDialog target={target} />;
  if (!target.place || !target.hasKey) {
    return (
      <div className="card res-banner">
        <Subject
          icon={ShieldAlert}
          name="Backups are not set up"
          note={
            target.place
              ? 'They have a place, but no key yet.'
              : 'A volume is lost with its machine, unless it has a backup in a directory or an S3 bucket.'
          }
        />
        <WhoCan {...admin} what="set them up" />
        <Opens label="Set up backups" look="primary" {...admin} dialog={dialog} />
      </div>
    );
  }
  return (
    <div className="card res-banner">
      <Subject
        icon={ShieldCheck}
        name="Encrypted backups"
        note={target.place + (target.byFlag ? ' (set by --volume-backup-to)' : '')}
      />
      <div className="row">
        <Opens label="Find backups" look="small" whole dialog={() => <ScanDialog />} />
        <Opens label="Show key" look="small" {...admin} dialog={() => <RevealDialog />} />
        {!target.byFlag && <Opens label="Change place" look="small" {...admin} dialog={dialog} />}
      </div>
    </div>
  );
}

function readPlace(form: FormData): api.SetVolumeBackupTargetInput {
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
      <Field label="Place">
        <select autoFocus value={kind} onChange={(e) => setKind(e.target.value)}>
          <option value="directory">Directory of the server</option>
          <option value="s3">S3 bucket</option>
        </select>
      </Field>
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
  const { client, say } = useConsole();
  const submit = async (form: FormData): Promise<ReactNode> => {
    if (!target.byFlag) await client.run(api.DataSetTarget, { input: readPlace(form) });
    const given = textOf(form, 'key');
    const key = target.hasKey ? null : (await client.run(api.DataSetKey, { key: given })).setVolumeBackupKey!.key;
    return key && !given ? <KeyDialog text={key} /> : void say('Backups are set up.');
  };
  return (
    <Ask title="Set up backups" submit="Save" onSubmit={submit}>
      {target.place && target.hasKey && (
        <p>Existing backups stay in the old place. They are not copied, so back up each volume afterwards.</p>
      )}
      {!target.byFlag && <PlaceFields {...target} />}
      {!target.hasKey && (
        <Input
          label="Key of existing backups"
          name="key"
          type="password"
          hint="Only to read the backups of a former cluster. Leave it empty to create a key."
        />
      )}
    </Ask>
  );
}

function KeyDialog({ text }: { text: string }): ReactNode {
  return (
    <Ask title="Store the key of your backups" leave="I have stored it">
      <p>
        Keep it outside of the cluster, such as in a password manager. If the server is lost, nobody can read the
        backups without it.
      </p>
      <Code text={text} what="the key" />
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
      <p>The audit records this.</p>
    </Ask>
  );
}

function ScanDialog(): ReactNode {
  const { client, say } = useConsole();
  const submit = async (form: FormData): Promise<undefined> => {
    await client.run(api.DataScan, { name: textOf(form, 'name') });
    say('Looking for backups. If there are any, they appear in the list.');
  };
  return (
    <Ask title="Find backups" submit="Find" onSubmit={submit}>
      <Input
        label="Volume"
        name="name"
        required
        autoFocus
        hint="Finds the backups that this server does not know, such as those of a former cluster."
      />
    </Ask>
  );
}
