import type { Severity } from '../operations';
import type { Verdict } from './state';

const severities: Record<string, Severity> = { READY: 'OK', PENDING: 'BUSY', DEGRADED: 'WARNING' };

export const hostVerdict = ({ state }: { state: string }): Verdict => ({
  state,
  severity: severities[state] ?? 'CRITICAL',
});
