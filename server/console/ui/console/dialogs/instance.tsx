import type { ReactNode } from 'react';
import { useConsole } from '../context';
import * as api from '../operations';
import { Ask, Field, numberOf, textOf } from '../parts/dialog';
import { Check } from '../parts/resource';

export const restartPolicies: Record<api.RestartWhen, string> = {
  NEVER: 'Never',
  ON_FAILURE: 'On failure',
  ALWAYS: 'Always',
};

export function InstanceSettings({ of }: { of: NonNullable<api.InstancePageQuery['instance']> }): ReactNode {
  const { client, say } = useConsole();
  const size = of.nextSize ?? of;
  const submit = async (form: FormData): Promise<undefined> => {
    const input = {
      id: of.id,
      cpuLimit: Math.round(100 * Number(textOf(form, 'cores'))),
      memLimitMb: numberOf(form, 'memory'),
      restart: textOf(form, 'restart') as api.RestartWhen,
      stopGrace: textOf(form, 'grace') || undefined,
      protected: form.has('protected'),
    };
    await client.run(api.UpdateInstance, { input });
    say(`The settings of ${of.name} are saved.`);
  };
  return (
    <Ask title={`Settings of ${of.name}`} submit="Save" onSubmit={submit}>
      <p>A new size applies at the next start.</p>
      <div className="fields">
        <Field label="CPU cores">
          <input
            name="cores"
            type="number"
            min={0.05}
            step={0.01}
            required
            autoFocus
            defaultValue={size.cpuLimit / 100}
          />
        </Field>
        <Field label="Memory in MiB">
          <input name="memory" type="number" min={32} required defaultValue={size.memLimitMb} />
        </Field>
        <Field label="Restart policy">
          <select name="restart" defaultValue={of.restart}>
            {Object.entries(restartPolicies).map(([value, label]) => (
              <option key={value} value={value}>
                {label}
              </option>
            ))}
          </select>
        </Field>
        <Field label="Stop grace" hint="The time until it is killed, such as 5m.">
          <input
            name="grace"
            required={Boolean(of.stopGrace)}
            defaultValue={of.stopGrace ?? ''}
            placeholder="the default"
          />
        </Field>
      </div>
      <Check label="Protect it from termination" name="protected" defaultChecked={of.protected} />
    </Ask>
  );
}
