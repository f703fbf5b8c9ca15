// Prints each change of health as a line of JSON. It continues where it stopped, after a lost connection and after a
// restart of this program, and it never gives up.
//
//   npm install graphql graphql-ws
//   MUSTER_KEY=... node watch.mjs --url ws://127.0.0.1:9000/graphql --cursor health.cursor
import { existsSync, readFileSync, renameSync, writeFileSync } from 'node:fs';
import { setTimeout as sleep } from 'node:timers/promises';
import { parseArgs } from 'node:util';
import { createClient } from 'graphql-ws';

const { values: options } = parseArgs({
  options: {
    url: { type: 'string', default: 'ws://127.0.0.1:9000/graphql' },
    cursor: { type: 'string', default: 'health.cursor' }, // the file for the last cursor
    timeout: { type: 'string', default: '30000' }, // milliseconds of silence after which a connection counts as lost
  },
});

const query = `subscription Health($since: Cursor) {
  healthChanges(since: $since) {
    type cursor revision kind objectId name severity previousStatus status reason left derived
  }
}`;

// Replace this with your own work. RESTART means: discard what you know, the present state follows.
// If it throws, or the program is killed before the cursor is stored, the event comes again.
async function handle(event) {
  if (event.type !== 'PROGRESS') console.log(JSON.stringify(event));
}

let since = (existsSync(options.cursor) && readFileSync(options.cursor, 'utf8').trim()) || null;

function storeCursor(cursor) {
  since = cursor;
  writeFileSync(`${options.cursor}.new`, cursor);
  renameSync(`${options.cursor}.new`, options.cursor);
}

const key = process.env.MUSTER_KEY;
let pause = 100;
while (true) {
  const client = createClient({
    url: options.url,
    connectionParams: key ? { Authorization: `Bearer ${key}` } : {},
    keepAlive: options.timeout / 3,
    retryAttempts: 0, // its own retries would subscribe with the first cursor again, and repeat events
  });
  // A connection whose other end has vanished stays open by itself, so the client closes it when it hears nothing.
  const silence = setTimeout(() => client.terminate(), Number(options.timeout));
  client.on('message', () => silence.refresh());
  try {
    let startsOver = since === null;
    for await (const { data, errors } of client.iterate({ query, variables: { since } })) {
      if (errors) throw errors;
      if (startsOver) await handle({ type: 'RESTART' });
      startsOver = false;
      const event = data.healthChanges;
      await handle(event);
      if (!event.cursor) continue; // PRESENT has none
      storeCursor(event.cursor);
      pause = 100;
    }
  } catch (failure) {
    const [cause] = [failure].flat(); // GraphQL errors, an Error, or the event of a closed socket
    if (cause.extensions?.code === 'COMPACTED') since = null;
    const reason = cause.message ?? `closed with ${cause.code} ${cause.reason}`;
    console.error('reconnecting:', reason || 'the connection failed');
  }
  clearTimeout(silence);
  await sleep(pause * (1 + Math.random()));
  pause = Math.min(2 * pause, 5000);
}
