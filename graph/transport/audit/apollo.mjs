// Uses the server at URL with Apollo Client and the cache of examples/javascript. One line an observation.
import { ApolloClient, HttpLink, InMemoryCache, gql } from '@apollo/client';
import { createCache, keyFields, ofThePast, parts } from './apollo-cache.mjs';

const connect = (cache) => new ApolloClient({ link: new HttpLink({ uri: process.argv[2] }), cache });
const apollo = connect(createCache());
const read = async (text, options) => (await apollo.query({ query: gql(text), ...options })).data;
const cached = (text) => apollo.readQuery({ query: gql(text) });
const change = (text) => apollo.mutate({ mutation: gql(`mutation { ${text} }`) });
const names = (data) => data.volumes.nodes.map((volume) => volume.name);

for (const name of ['a', 'b', 'c']) await change(`createVolume(input: {name: "${name}"}) { revision }`);
const volumes = '{ volumes { nodes { id name } } }';
console.log('default cache', new Set(names((await connect(new InMemoryCache()).query({ query: gql(volumes) })).data)).size);
console.log('without key', ...names(await read(volumes)));
console.log('with key', ...names(await read('{ volumes(first: 3) { nodes { key id name } } }')));

const setSecret = 'setSecret(input: {name: "s", generate: true}) { secret { id version } }';
const secrets = '{ secrets { nodes { id version } } }';
await change(setSecret);
await read(secrets);
const { cursor } = (await read('{ serverInfo { cursor } }')).serverInfo;
await change(setSecret);
const { stateAt } = await read(`{ stateAt(cursor: "${cursor}") ${secrets} }`, ofThePast);
console.log('version then', stateAt.secrets.nodes[0].version, 'now', cached(secrets).secrets.nodes[0].version);

await read('{ serverInfo { epoch } }');
console.log('merged', cached('{ serverInfo { cursor epoch } }') !== null);

const entry = 'cluster: "prod", protocol: "tcp", service: "db", address: "127.0.0.1"';
const entries = '{ registrations { entries { id priority } } }';
await change(`register(input: {${entry}, priority: 10}) { revision }`);
await read(entries);
await change(`register(input: {${entry}, priority: 20}) { registration { id priority } }`);
console.log('cached priority', cached(entries).registrations.entries[0].priority);

const { types } = (await read('{ __schema { types { name fields { name } } } }')).__schema;
const fieldsOf = (name) => types.find((type) => type.name === name)?.fields.map((field) => field.name);
const wrong = Object.keys(keyFields).filter((type) => !fieldsOf(type)?.includes(keyFields[type]));
console.log('not in the schema:', ...wrong, ...parts.filter((type) => !fieldsOf(type)));
