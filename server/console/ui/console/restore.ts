import { messageOf, Refusal } from '../session';
import type { Client } from './client';
import * as api from './operations';

const stopLimit = 300_000; // milliseconds

const pause = (): Promise<void> => new Promise((resolve) => setTimeout(resolve, 500));

// startRestore repeats the request while replicas that are being stopped still use the volume.
async function startRestore(client: Client, input: api.RestoreVolumeInput, stopping: string[]): Promise<string> {
  for (const deadline = Date.now() + stopLimit; ; await pause()) {
    try {
      return (await client.run(api.DataRestore, { input })).restoreVolume!.job!.id;
    } catch (cause) {
      const used = cause instanceof Refusal && cause.code === 'CONFLICT' && cause.message.includes(' is used by ');
      if (!used || stopping.length === 0 || Date.now() > deadline) throw cause;
    }
  }
}

// awaitJob waits for the end of a job, also across a restart of the server.
async function awaitJob(client: Client, id: string): Promise<void> {
  for (; ; await pause()) {
    const answer = await client.run(api.DataJob, { id }).catch((cause: unknown) => {
      if (cause instanceof Refusal && cause.status === 401) throw cause;
    });
    if (!answer) continue;
    const job = answer.volumeJob;
    if (job?.status === 'SUCCEEDED') return;
    if (!job || job.status === 'FAILED')
      throw new Error(`the restore has failed: ${job?.statusReason ?? 'its job is gone'}`);
  }
}

// restoreInPlace stops the apps that run, restores a volume, and starts them again, also after a failure.
export async function restoreInPlace(
  client: Client,
  input: api.RestoreVolumeInput,
  apps: string[],
  progress: (text: string) => void,
): Promise<void> {
  const stopped: string[] = [];
  const failures: string[] = [];
  const warn = (event: Event): void => event.preventDefault();
  addEventListener('beforeunload', warn);
  try {
    for (const id of apps) {
      if ((await client.run(api.DataApp, { id })).app?.desired !== 'RUNNING') continue;
      progress('Stopping the apps…');
      stopped.push(id);
      await client.run(api.StopApp, { id });
    }
    const job = await startRestore(client, input, apps);
    progress('Restoring…');
    await awaitJob(client, job);
  } catch (cause) {
    failures.push(messageOf(cause));
  }
  for (const id of stopped) {
    await client
      .run(api.StartApp, { id })
      .catch((cause: unknown) => failures.push(`${id} was not started again: ${messageOf(cause)}`));
  }
  removeEventListener('beforeunload', warn);
  if (failures.length > 0) throw new Error(failures.join('; '));
}
