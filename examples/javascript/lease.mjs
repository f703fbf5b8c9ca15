// A web server that registers itself as the service greeter, and answers with the addresses of all greeters.
// It deregisters on SIGTERM, and needs no package.
//
//   MUSTER_SERVER=http://127.0.0.1:9000 MUSTER_KEY=... node lease.mjs 127.0.0.1 8002
import { once } from 'node:events';
import { createServer } from 'node:http';
import { setTimeout as sleep } from 'node:timers/promises';

const [address = '127.0.0.1', port = '8002'] = process.argv.slice(2);

async function send(query, variables) {
  const response = await fetch(`${process.env.MUSTER_SERVER ?? 'http://127.0.0.1:9000'}/graphql`, {
    method: 'POST',
    headers: { 'Content-Type': 'application/json', Authorization: `Bearer ${process.env.MUSTER_KEY}` },
    body: JSON.stringify({ query, variables }),
    signal: AbortSignal.timeout(10_000),
  });
  const { data, errors } = await response.json();
  if (errors) throw Object.assign(new Error(errors[0].message), { code: errors[0].extensions?.code });
  return data;
}

async function register() {
  const checks = [{ name: 'alive', kind: 'TTL', interval: '30s' }];
  const input = { name: 'greeter', address, port: Number(port), checks, removeAfter: '10m', replace: true };
  const query = 'mutation ($input: RegisterServiceInput!) { registerService(input: $input) { service { id } } }';
  return (await send(query, { input })).registerService.service.id;
}

async function report(id) {
  const query = `mutation ($id: ID!) {
    reportCheck(input: {serviceId: $id, check: "alive", status: OK}) { service { maintenance { reason } } }
  }`;
  return (await send(query, { id })).reportCheck.service;
}

async function holdLease(signal) {
  let id;
  while (!signal.aborted) {
    let pause = 10_000;
    try {
      id ??= await register();
      await report(id);
    } catch (error) {
      console.error(error.message);
      if (error.code === 'NOT_FOUND') id = undefined; // the lease has expired
      pause = 1000;
    }
    await sleep(pause, undefined, { signal }).catch(() => {});
  }
  // A removal would also end the maintenance that an operator has set.
  if (id && !(await report(id)).maintenance) {
    await send('mutation ($id: ID!) { removeService(input: {id: $id}) { revision } }', { id });
  }
}

const server = createServer(async (_request, response) => {
  try {
    const query = '{ registrations(cluster: "main", service: "greeter", preferred: true) { entries { address port } } }';
    const { entries } = (await send(query)).registrations;
    response.end(entries.map((entry) => `${entry.address}:${entry.port}\n`).join(''));
  } catch (error) {
    response.writeHead(502).end(error.message);
  }
});
await once(server.listen(Number(port), address), 'listening');

const stopping = new AbortController();
for (const name of ['SIGTERM', 'SIGINT']) process.once(name, () => stopping.abort());
await holdLease(stopping.signal).catch((error) => console.error(`not deregistered: ${error.message}`));
server.close();
