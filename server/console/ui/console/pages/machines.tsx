import { Plus } from 'lucide-react';
import type { ReactNode } from 'react';
import { base } from '../../session';
import { useConsole } from '../context';
import { CreateJoinToken, MachineList } from '../operations';
import { Opens, WhoCan } from '../parts/action';
import { Code } from '../parts/copy';
import { Ask, Field, textOf } from '../parts/dialog';
import { Lines } from '../parts/lines';
import { Page } from '../parts/page';
import { Sections } from '../parts/sections';
import { Servers } from '../parts/servers';

export function MachinesPage(): ReactNode {
  const { at, client } = useConsole();
  return (
    <Page
      title="Machines"
      below="The capacity that is reserved on each machine. An overcommitted machine offers more cores than it has."
      source={{ op: MachineList, command: 'muster node list' }}
      actions={<AddMachine />}
    >
      <Sections
        label="Kind"
        parts={{
          Machines: <Lines kind="NODE" noun="machine" empty="No machine has joined yet." />,
          Servers: !at && !client.session.deployer && <Servers />,
        }}
      />
    </Page>
  );
}

export function AddMachine(): ReactNode {
  return (
    <>
      <Opens label="Add a machine" icon={Plus} role="ADMIN" look="primary" dialog={() => <JoinDialog />} />
      <WhoCan role="ADMIN" what="add machines" />
    </>
  );
}

function JoinDialog(): ReactNode {
  const { client } = useConsole();
  const local = /^(localhost|127\.|\[::1\])/.test(base.hostname);
  const direct = !local && base.pathname === '/';
  const submit = async (form: FormData): Promise<ReactNode> => {
    const { createJoinToken } = await client.run(CreateJoinToken, {});
    return (
      <Ask key="line" title="Run this on the new machine, as root">
        <Code text={`muster agent --join ${createJoinToken?.text}@${textOf(form, 'host')}`} />
        <p>It works once, within an hour, and is shown only now. The machine appears in the list when it has joined.</p>
        <p>If muster is not installed there, this installs it over ssh and joins:</p>
        <Code text="muster machine add root@HOST" />
      </Ask>
    );
  };
  return (
    <Ask title="Add a machine" submit="Create the line" onSubmit={submit}>
      <Field
        label="Address of the server, as the new machine reaches it"
        hint={
          direct
            ? 'Machines cannot join through a proxy that terminates TLS.'
            : `Other machines cannot join at ${base.host}. The server must listen on an address that they reach: muster server --listen 0.0.0.0:9000.`
        }
      >
        <input
          name="host"
          required
          autoFocus
          pattern="[\w.:\[\]\-]+"
          placeholder="192.0.2.10:9000"
          defaultValue={direct ? `${base.hostname}:${base.port || (base.protocol === 'https:' ? 443 : 80)}` : ''}
        />
      </Field>
    </Ask>
  );
}
