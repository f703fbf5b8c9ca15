// The npm package graphql-sse against URL: a query, two errors, and then a watch from a cursor on, over restarts of the
// server. One line a result. After a lost connection, it waits for a line of input.
import { createInterface } from 'node:readline';
import { createSSEClient } from './clients.mjs';

const input = createInterface({ input: process.stdin })[Symbol.asyncIterator]();
let cursor = process.argv[3];
const client = createSSEClient({
  url: process.argv[2],
  headers: () => ({ 'Last-Event-ID': cursor }),
  retry: () => {
    console.log('lost');
    return input.next();
  },
});
for (const query of [
  '{ serverInfo { revision } }',
  'subscription { nope }',
  'mutation { cordonNode(input: {id: "nosuch"}) { revision } }',
]) {
  for await (const { data, errors } of client.iterate({ query })) {
    console.log(errors?.[0].extensions.code ?? JSON.stringify(data));
  }
}
client.subscribe({ query: 'subscription { nodeChanges { type revision cursor node { labels } } }' }, {
  next: ({ data: { nodeChanges: event } }) => {
    cursor = event.cursor;
    if (event.type !== 'PROGRESS') console.log(event.type, event.revision);
  },
  error: (cause) => console.log('error', cause.message),
  complete: () => console.log('complete'),
});
