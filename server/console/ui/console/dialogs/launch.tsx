import { Plus } from 'lucide-react';
import { type ReactNode, useState } from 'react';
import { useConsole } from '../context';
import { parseCommand, word } from '../format';
import { type InstanceType, LaunchImages, LaunchInstance } from '../operations';
import { Opens, whilePulling } from '../parts/action';
import { Ask, Field, textOf } from '../parts/dialog';
import { FoundDialog } from '../parts/found';
import { Advanced, Check, Input, Options, Select } from '../parts/resource';
import { useList } from '../query';
import { hrefOf } from '../route';

export function LaunchButton({ look }: { look?: 'primary' }): ReactNode {
  return (
    <Opens
      label="Launch an instance"
      sends={LaunchInstance.text}
      icon={Plus}
      look={look}
      dialog={() => <LaunchDialog />}
    />
  );
}

const types: InstanceType[] = ['NANO', 'MICRO', 'SMALL', 'MEDIUM', 'LARGE'];

export function LaunchDialog(): ReactNode {
  const { client } = useConsole();
  const images = useList(LaunchImages, {}, { pages: 100 }).data ?? [];
  const [image, setImage] = useState('minimal');
  const [chosen, setChosen] = useState<{ persistent?: boolean; ephemeral?: boolean; userNamespace?: boolean }>({});
  const boots = images.some((i) => i.name === image.trim() && i.boot && !i.oci);
  const isContainerImage = /[:/]/.test(image) || images.some((i) => i.name === image.trim() && i.oci && !i.boot);
  const ephemeral = chosen.ephemeral ?? false;
  const persistent = !ephemeral && (chosen.persistent ?? boots);
  const submit = async (form: FormData, progress: (text: string) => void): Promise<ReactNode> => {
    const input = {
      name: textOf(form, 'name'),
      image: textOf(form, 'image'),
      type: textOf(form, 'type') as InstanceType,
      command: textOf(form, 'command') ? parseCommand(textOf(form, 'command')) : undefined,
      sshKeys: textOf(form, 'keys').split('\n').filter(Boolean),
      userData: textOf(form, 'userData'),
      userNamespace: chosen.userNamespace,
      ifMissing: form.has('ifMissing'),
      persistent,
      ephemeral,
      maxLifetime: (ephemeral && textOf(form, 'maxLifetime')) || undefined,
    };
    const { launchInstance } = await whilePulling(() => client.run(LaunchInstance, { input }), progress);
    const href = hrefOf('INSTANCE', launchInstance?.instance?.id ?? '');
    if (launchInstance?.created === false) {
      return <FoundDialog name={input.name} href={href} differences={launchInstance.differences} />;
    }
    location.assign(href);
  };
  return (
    <Ask title="Launch an instance" submit="Launch" onSubmit={submit}>
      <div className="fields">
        <Input label="Name" name="name" autoFocus required={persistent} placeholder={persistent ? '' : 'its id'} />
        <Field label="Image">
          <input
            name="image"
            required
            list="images"
            autoComplete="off"
            value={image}
            onChange={(event) => setImage(event.target.value)}
            spellCheck={false}
          />
          <datalist id="images">
            {images.map(({ name }) => (
              <option key={name} value={name} />
            ))}
          </datalist>
        </Field>
        <Select label="Size" name="type" defaultValue="MICRO">
          <Options of={types.map((type) => [type, word(type)])} />
        </Select>
        <Field label="Command">
          <input name="command" placeholder="that of the image" spellCheck={false} />
        </Field>
      </div>
      <Check
        label="Persistent"
        name="persistent"
        aria-describedby="disk-note"
        checked={persistent}
        onChange={(event) => setChosen({ ...chosen, persistent: event.target.checked, ephemeral: false })}
      />
      <p id="disk-note" className="muted check-note">
        {persistent
          ? 'Its disk is a volume that outlasts it, and can be backed up, cloned and moved. This needs a system image.'
          : 'Its disk has no backup, and is deleted when the instance is terminated.'}
      </p>
      <Check
        label="Ephemeral: terminate it when its command ends"
        name="ephemeral"
        checked={ephemeral}
        onChange={(event) => setChosen({ ...chosen, ephemeral: event.target.checked })}
      />
      {ephemeral && (
        <Input
          label="Maximum lifetime"
          name="maxLifetime"
          hint="It is terminated this long after a node has taken it, such as 30m."
          placeholder="no limit"
        />
      )}
      <Advanced>
        <Field label="Public ssh keys" hint="One a line, for an image that boots systemd.">
          <textarea name="keys" rows={2} spellCheck={false} />
        </Field>
        <Field label="User data" hint="A #! script or #cloud-config, which runs at the first boot.">
          <textarea name="userData" rows={4} spellCheck={false} autoComplete="off" />
        </Field>
        <Check
          label="User namespace: root inside is unprivileged on the node"
          name="userNamespace"
          checked={chosen.userNamespace ?? (persistent || !isContainerImage)}
          onChange={(event) => setChosen({ ...chosen, userNamespace: event.target.checked })}
        />
        <Check label="Only if no instance has this name" name="ifMissing" />
      </Advanced>
    </Ask>
  );
}
