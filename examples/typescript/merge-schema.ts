// Prints several files of a schema as one schema without `extend`, because Relay's compiler fails on `extend input`.
//
//   node merge-schema.ts schema.graphqls graph/schema/*.graphqls > schema.gql
import { readFileSync } from 'node:fs';
import { buildSchema, printSchema } from 'graphql';

const texts = process.argv.slice(2).map((path) => readFileSync(path, 'utf8'));
console.log(printSchema(buildSchema(texts.join('\n'))));
