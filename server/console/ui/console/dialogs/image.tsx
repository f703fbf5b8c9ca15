import type { ReactNode } from 'react';
import { base, headersOf, reasonOf } from '../../session';
import { useConsole } from '../context';
import { bytes, counted, shownCommand } from '../format';
import * as api from '../operations';
import { pullImage } from '../parts/action';
import { Code } from '../parts/copy';
import { Ask, Field, textOf } from '../parts/dialog';
import { Facts, Trouble } from '../parts/page';
import { Advanced, Check, Input, None, Select } from '../parts/resource';
import { useQuery } from '../query';

export function PullDialog({ reference, name }: { reference?: string; name?: string }): ReactNode {
  const { client, say } = useConsole();
  const submit = async (form: FormData, progress: (text: string) => void): Promise<undefined> => {
    const input = { reference: textOf(form, 'reference'), name: textOf(form, 'name'), wait: '1s' };
    const pulled = await pullImage(client, input, (pull) =>
      progress(pull.problem || (pull.total ? `${bytes(pull.bytes)} of ${bytes(pull.total)}` : 'Connecting…')),
    );
    say(`Pulled ${pulled}.`);
  };
  return (
    <Ask title="Pull an image" submit="Pull" onSubmit={submit}>
      <Input
        label="Image"
        name="reference"
        required
        autoFocus
        defaultValue={reference}
        placeholder="nginx:1.27"
        hint="Running apps keep their image until you deploy them again."
      />
      <Input
        label="Store as"
        name="name"
        defaultValue={name}
        placeholder="The same name"
        hint="A short name without a tag, such as web."
      />
    </Ask>
  );
}

export function ImportDialog(): ReactNode {
  const { client, say } = useConsole();
  const submit = async (form: FormData, progress: (text: string) => void, signal: AbortSignal): Promise<undefined> => {
    const name = textOf(form, 'name');
    const body = form.get('file') as File;
    progress(`Uploading ${bytes(body.size)}…`);
    const url = new URL(`images/${encodeURIComponent(name)}?source=${encodeURIComponent(body.name)}`, base);
    const response = await fetch(url, {
      method: 'PUT',
      headers: headersOf(client.session.key),
      credentials: 'omit',
      body,
      signal,
    });
    if (!response.ok) throw new Error(await reasonOf(response));
    say(`Imported ${name}.`);
  };
  return (
    <Ask title="Import an image" submit="Import" onSubmit={submit}>
      <Input
        label="Name"
        name="name"
        required
        autoFocus
        placeholder="shop-1.4"
        hint="An image of that name is replaced."
      />
      <Input
        label="Archive"
        name="file"
        type="file"
        required
        hint="The output of docker save, an OCI archive, or a tar file of a root file system."
      />
    </Ask>
  );
}

export function PruneDialog(): ReactNode {
  const { client, say } = useConsole();
  const plan = async (form: FormData): Promise<ReactNode> => {
    const input = { imported: form.has('imported'), olderThan: textOf(form, 'age') };
    const findUnused = async (): Promise<{ name: string; digest: string; size: number }[]> =>
      (await client.run(api.ImagePrune, { input: { ...input, plan: true } })).pruneImages!.images;
    const images = await findUnused();
    if (images.length === 0) return void say('No unused image matches.');
    // It removes the listed images by their names, and spares those that were replaced or came into use meanwhile.
    const remove = async (): Promise<undefined> => {
      const listed = new Map(images.map(({ name, digest }) => [name, digest]));
      const unused = (await findUnused()).filter(({ name, digest }) => listed.get(name) === digest);
      for (const { name } of unused) await client.run(api.ImageRemove, { name });
      say(`Removed ${counted(unused.length, 'image')}.`);
    };
    return (
      <Ask title={`Remove ${counted(images.length, 'unused image')}?`} submit="Remove" danger onSubmit={remove}>
        <ul>
          {images.map((i) => (
            <li key={i.name}>
              <bdi>{i.name}</bdi> <None text={bytes(i.size)} />
            </li>
          ))}
        </ul>
      </Ask>
    );
  };
  return (
    <Ask title="Clean up images" submit="Find unused images" onSubmit={plan}>
      <p>Images stay while an instance or a retained release uses them.</p>
      <Select label="Age" name="age" autoFocus>
        <option value="0s">Any</option>
        <option value="24h">Older than a day</option>
        <option value="168h">Older than a week</option>
        <option value="720h">Older than 30 days</option>
      </Select>
      <Check label="Include imported and built images" name="imported" />
    </Ask>
  );
}

export function ImageDialog({ name }: { name: string }): ReactNode {
  const loaded = useQuery(api.ImageFacts, { name });
  const tag = useQuery(api.ImageTagNow, { name }).data?.imageTag;
  const image = loaded.data?.image;
  const config = image?.oci?.config;
  return (
    <Ask title={name}>
      <Trouble of={loaded} />
      {image && (
        <>
          <Code text={image.digest} what="the digest" />
          <Facts
            of={{
              Source: image.oci?.reference || image.source,
              'In its registry':
                tag &&
                (tag.problem || (tag.digest === image.digest ? 'The same image' : 'Another image has this tag now')),
              Size: bytes(image.size),
              'Shared with other images': image.sharedSize > 0 && bytes(image.sharedSize),
              Unpacked: bytes(image.unpackedSize),
              Layers: image.oci?.layers.length,
              Architectures: image.oci?.architectures.join(', '),
              Command: config && shownCommand([...config.entrypoint, ...config.command]),
              User: config?.user,
              Directory: config?.dir,
              Ports: config?.ports.map((p) => `${p.port}/${p.protocol.toLowerCase()}`).join(', '),
              Volumes: config?.volumes.join(', '),
              Variables: config?.envNames.join(', '),
            }}
          />
        </>
      )}
    </Ask>
  );
}

export function LoginDialog(): ReactNode {
  const { client, say } = useConsole();
  const submit = async (form: FormData): Promise<undefined> => {
    const input = {
      host: textOf(form, 'host'),
      username: textOf(form, 'user'),
      password: form.get('password') as string,
      ca: textOf(form, 'ca'),
      plainHttp: form.has('plain'),
    };
    await client.run(api.RegistryAdd, { input });
    say(`Logged in to ${input.host}.`);
  };
  return (
    <Ask title="Log in to a registry" submit="Log in" onSubmit={submit}>
      <Input label="Registry" name="host" required autoFocus placeholder="registry.example:5000" />
      <div className="fields">
        <Input label="User" name="user" />
        <Input label="Password or token" name="password" type="password" />
      </div>
      <Advanced>
        <Field label="Certificate of its own authority" hint="As PEM.">
          <textarea name="ca" rows={3} spellCheck={false} />
        </Field>
        <Check label="Allow plain HTTP, which is not encrypted" name="plain" />
      </Advanced>
    </Ask>
  );
}
