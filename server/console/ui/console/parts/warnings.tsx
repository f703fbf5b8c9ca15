import type { ReactNode } from 'react';
import { sentence } from '../format';
import type { PlanAppQuery } from '../operations';
import { Ask } from './dialog';
import { State } from './state';

export type Warning = NonNullable<PlanAppQuery['planApp']>['warnings'][number] & { risk?: string };

// Warnings lists warnings. With `brief`, it leaves out their advice, which is on the settings of a deployment.
export function Warnings({ warnings, brief }: { warnings: Warning[]; brief?: boolean }): ReactNode {
  return warnings.map((w) => (
    <p key={w.message}>
      <State of={{ state: w.code, severity: 'WARNING' }} /> <bdi>{w.message}</bdi>.{' '}
      {!brief && (
        <>
          To avoid that, <bdi>{w.avoid}</bdi>.{' '}
          {w.acknowledge && (
            <>
              If it is intended, <bdi>{w.acknowledge}</bdi>.
            </>
          )}
        </>
      )}
    </p>
  ));
}

// warningsDialog returns a dialog with the warnings of a change that was made, or nothing if there are none. It leaves
// out risks, which the user has accepted already.
export function warningsDialog(title: string, all: Warning[] = []): ReactNode {
  const warnings = all.filter((w) => !w.risk);
  if (warnings.length === 0) return undefined;
  return (
    <Ask key="warnings" title={sentence(`${title}: accepted, with warnings`)}>
      <Warnings warnings={warnings} />
    </Ask>
  );
}
