// A web server that registers itself as the service greeter, and answers with the addresses of all greeters.
// It keeps serving while muster is down or refuses its key, deregisters on SIGTERM, and needs no package.
//
//   export MUSTER_SERVER=https://10.0.0.1:9000 MUSTER_CA=ca.crt MUSTER_KEY=...
//   node lease.mjs 127.0.0.1 8002
import { X509Certificate } from 'node:crypto';
import { once } from 'node:events';
import { readFileSync } from 'node:fs';
import http from 'node:http';
import https from 'node:https';
import { json } from 'node:stream/consumers';
import { setTimeout as sleep } from 'node:timers/promises';

const [address = '127.0.0.1', port = '8002'] = process.argv.slice(2);
const { MUSTER_SERVER, MUSTER_KEY, MUSTER_KEY_FILE, MUSTER_CA } = process.env;
const url = `${MUSTER_SERVER || 'http://127.0.0.1:9000'}/graphql`;
const key = MUSTER_KEY || (MUSTER_KEY_FILE && readFileSync(MUSTER_KEY_FILE, 'utf8').trim());
const trust = MUSTER_CA ? readTrust(MUSTER_CA) : {};

// A cluster's own authority certifies each of its servers under one fixed name, which holds at any address.
function readTrust(file) {
  const ca = readFileSync(file, 'utf8').trim();
  const isOfCluster = new X509Certificate(ca).subjectAltName?.startsWith('URI:muster://');
  return isOfCluster ? { ca, servername: 'server.muster.internal' } : { ca };
}

// fetch takes no certificate authority, so this uses the modules http and https.
async function send(query, variables, timeout = 10_000) {
  const response = await new Promise((resolve, reject) => {
    const headers = { 'Content-Type': 'application/json', ...(key && { Authorization: `Bearer ${key}` }) };
    const options = { ...trust, method: 'POST', headers, signal: AbortSignal.timeout(timeout) };
    const request = (url.startsWith('https:') ? https : http).request(url, options, resolve);
    request.on('error', reject).end(JSON.stringify({ query, variables }));
  });
  const { data, errors } = await json(response);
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

let greeters = []; // the last known ones, for the time in which muster cannot be asked
const server = http.createServer(async (_request, response) => {
  try {
    const query = '{ registrations(cluster: "main", service: "greeter", preferred: true) { entries { address port } } }';
    greeters = (await send(query, {}, 3000)).registrations.entries;
  } catch (error) {
    console.error(error.message);
  }
  response.end(greeters.map((entry) => `${entry.address}:${entry.port}\n`).join(''));
});
await once(server.listen(Number(port), address), 'listening');

const stopping = new AbortController();
for (const name of ['SIGTERM', 'SIGINT']) process.once(name, () => stopping.abort());
await holdLease(stopping.signal).catch((error) => console.error(`not deregistered: ${error.message}`));
server.close();
