// A pool of runners. Each argument is a shell command, which runs in its own ephemeral instance, at most --size at a
// time. The program prints each result, and exits with 1 if a job has failed. It needs no package.
//
//   MUSTER_KEY=... node runners.mjs --size 2 'echo built' 'exit 3' 'sleep 5'
import { createInterface } from 'node:readline';
import { Readable } from 'node:stream';
import { setTimeout as sleep } from 'node:timers/promises';
import { parseArgs } from 'node:util';

const { values: options, positionals: jobs } = parseArgs({
  allowPositionals: true,
  options: {
    url: { type: 'string', default: 'http://127.0.0.1:9000/graphql' },
    size: { type: 'string', default: '4' },
    lifetime: { type: 'string', default: '30m' }, // ends a job that hangs, even if this program is gone
  },
});
const labels = { pool: crypto.randomUUID() };
const running = new Map(); // the job of each instance, by its id

function post(query, variables, accept) {
  const key = process.env.MUSTER_KEY;
  const headers = { 'Content-Type': 'application/json', Accept: accept, ...(key && { Authorization: `Bearer ${key}` }) };
  return fetch(options.url, { method: 'POST', headers, body: JSON.stringify({ query, variables }) });
}

function dataOf({ data, errors }) {
  if (errors) throw Object.assign(new Error(errors[0].message), { code: errors[0].extensions?.code });
  return data;
}

// retry repeats a call while the server is away.
async function retry(call) {
  while (true) {
    try {
      return await call();
    } catch (error) {
      const isAway = error instanceof TypeError || error.code === 'UNAVAILABLE'; // fetch fails with a TypeError
      if (!isAway) throw error;
      await sleep(1000);
    }
  }
}

const mutate = (query, input) => retry(async () => dataOf(await (await post(query, { input }, 'application/json')).json()));

async function fillPool() {
  while (jobs.length > 0 && running.size < Number(options.size)) {
    const job = jobs.shift();
    const input = {
      type: 'NANO',
      command: ['sh', '-c', job],
      labels,
      ephemeral: true,
      maxLifetime: options.lifetime,
      queue: true,
      requestId: crypto.randomUUID(), // so that a retry launches no second instance
    };
    const query = 'mutation ($input: LaunchInstanceInput!) { launchInstance(input: $input) { instance { id } } }';
    running.set((await mutate(query, input)).launchInstance.instance.id, job);
  }
}

// A subscription begins with the instances that have already ended, so a new one misses no result.
async function collectResults() {
  const query = `subscription ($labels: Map) {
    instanceChanges(filter: {labels: $labels, status: [TERMINATED]}) { instance { id exitCode reasonCode output } }
  }`;
  const response = await post(query, { labels }, 'text/event-stream');
  if (!response.headers.get('Content-Type').startsWith('text/event-stream')) dataOf(await response.json());
  for await (const line of createInterface({ input: Readable.fromWeb(response.body) })) {
    const ended = line.startsWith('data: {') && dataOf(JSON.parse(line.slice(6))).instanceChanges.instance;
    if (!ended || !running.has(ended.id)) continue;
    console.log(JSON.stringify({ job: running.get(ended.id), ...ended }));
    if (ended.exitCode !== 0) process.exitCode = 1;
    running.delete(ended.id);
    await fillPool();
    if (running.size === 0) process.exit();
  }
}

process.once('SIGINT', async () => {
  jobs.length = 0;
  const query = 'mutation ($input: TerminateInstancesInput!) { terminateInstances(input: $input) { revision } }';
  await mutate(query, { selector: labels });
  process.exit(130);
});

await fillPool();
while (running.size > 0) await retry(collectResults);
