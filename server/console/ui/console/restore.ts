import { Refusal } from '../session';
import type { Client } from './client';
import * as api from './operations';

const pause = (): Promise<void> => new Promise((resolve) => setTimeout(resolve, 500));

// awaitRestore follows the job of a restore until it has ended, also across a restart of the server.
export async function awaitRestore(client: Client, id: string): Promise<void> {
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
