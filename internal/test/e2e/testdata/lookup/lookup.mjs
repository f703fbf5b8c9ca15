// Like lookup.c. The first argument is "lookup" for the C library, or "resolve4" for Node's own resolver.
import dns from 'node:dns/promises';

const [method, ...names] = process.argv.slice(2);
for (const name of names) {
  const found = await dns[method](name).catch(() => ['none']);
  console.log(name, found.address ?? found[0]);
}
