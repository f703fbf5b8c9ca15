import type { ReactNode } from 'react';
import { bytes, moment, rounded, sentence } from '../format';
import * as api from '../operations';
import { useQuery } from '../query';
import { pollEvery } from './resource';

type Status = api.BackupReportQuery['backupStatus'] | undefined;

export const useBackupStatus = (): Status =>
  useQuery(api.BackupReport, {}, (update) => update.accessChanged, pollEvery).data?.backupStatus;

function describeVolume(volume: NonNullable<Status>['volumes'][number]): string {
  if (!volume.scheduled) return 'backups are turned off';
  if (volume.failure) return `failed: ${volume.failure}`;
  if (!volume.at) return 'no backup yet';
  return `${bytes(volume.size)}, ${moment(volume.at)}, paused for ${rounded(volume.paused)}`;
}

// BackupReport follows the backups of the whole cluster.
export function BackupReport(): ReactNode {
  const status = useBackupStatus();
  if (!status?.place) return null;
  const { activity, server, failure, room } = status;
  return (
    <>
      <p role="status">
        {activity ? `Backing up ${activity}…` : 'No backup is running.'}
        {typeof room === 'number' && ` The destination has ${bytes(room)} free.`}
      </p>
      <ul>
        {failure && <li>Server: failed: {failure}</li>}
        {server && !failure && (
          <li>
            Server: {bytes(server.size)}, with {bytes(status.filesSize)} of images and files, {moment(server.at)}
          </li>
        )}
        {status.volumes.map((volume) => (
          <li key={volume.name}>
            Volume {volume.name}: {describeVolume(volume)}
          </li>
        ))}
      </ul>
      {status.warnings.map((warning) => (
        <p key={warning}>
          <strong>Warning:</strong> {sentence(warning)}
        </p>
      ))}
    </>
  );
}
