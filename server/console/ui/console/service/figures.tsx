import { CalendarCheck, Inbox, LockKeyhole, Timer } from 'lucide-react';
import type { ReactNode } from 'react';
import { useConsole } from '../context';
import { calendarDate, counted, responseTime, sentence, span } from '../format';
import { Note, type Total, Totals } from '../parts/resource';
import { Ago } from '../parts/time';
import { type Certificate, firstCertificate, isTimed, lastReport, passingTimes } from './checks';
import type { Service } from './draft';
import { describeLength, formatUptime, periodsOf } from './periods';

// describeExpiry completes a sentence about a certificate, as in "expires in 5 days".
export function describeExpiry({ expiresAt }: Certificate, now: number): string {
  const left = Date.parse(expiresAt) - now;
  return left > 0 ? `expires in ${span(left)}` : 'has expired';
}

const withNote = (value: ReactNode, note: ReactNode): ReactNode => (
  <>
    {value}
    <Note>{note}</Note>
  </>
);

function responseFigure(service: Service): Total[] {
  if (!isTimed(service)) return [];
  const times = passingTimes([service]);
  const note = times.length > 1 ? `Slowest of ${times.length} checks` : 'Last check';
  const value = times.length > 0 ? withNote(responseTime(Math.max(...times)), note) : withNote('–', 'No check passes');
  return [{ label: 'Response time', icon: Timer, value }];
}

function reportFigure(service: Service): Total[] {
  const at = lastReport([service]);
  return at ? [{ label: 'Last report', icon: Inbox, value: <Ago at={at} /> }] : [];
}

function uptimeFigure({ group }: Service, now: number): Total[] {
  if (typeof group?.uptime?.percent !== 'number') return [];
  const { percent, outageCount } = group.uptime;
  const isShared = group.kind === 'APP' || group.counts.total > 1;
  const outages = outageCount > 0 ? `, ${counted(outageCount, 'outage')}` : '';
  const note = describeLength(periodsOf(group.uptime, now)) + outages;
  const label = isShared ? `Uptime of the ${group.kind === 'APP' ? 'app' : 'group'}` : 'Uptime';
  return [{ label, icon: CalendarCheck, value: withNote(formatUptime(percent), note) }];
}

function certificateFigure(service: Service, now: number): Total[] {
  const certificate = firstCertificate([service]);
  if (!certificate) return [];
  const date = <time dateTime={certificate.expiresAt}>{calendarDate(certificate.expiresAt)}</time>;
  const value = withNote(sentence(describeExpiry(certificate, now)), date);
  return [{ label: 'Certificate', icon: LockKeyhole, value, severity: certificate.hasWarning && 'WARNING' }];
}

// Figures shows the response time, the last report, the uptime and the certificate of a service, if it has them.
export function Figures({ of }: { of: Service }): ReactNode {
  const { cluster, at } = useConsole();
  if (at || of.status === 'REMOVED') return null; // the server keeps these figures only for the present
  if (of.checks.length === 0) return null; // an uptime of 100 % would claim more than muster knows
  const now = cluster.now();
  const figures = [...responseFigure(of), ...reportFigure(of), ...uptimeFigure(of, now), ...certificateFigure(of, now)];
  return figures.length > 0 && <Totals of={figures} look="service-figures" />;
}
