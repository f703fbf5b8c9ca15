// Prints what graphql-js says of each pair of schemas in a file: a list of pairs, and a list
// of changes for each.
import { readFileSync } from 'node:fs'
import { BreakingChangeType, DangerousChangeType, buildSchema, findSchemaChanges } from './clients.mjs'

const pairs = JSON.parse(readFileSync(process.argv[2], 'utf8'))
const built = new Map([...new Set(pairs.flat())].map((text) => [text, buildSchema(text)]))
const isUnsafe = ({ type }) => type in BreakingChangeType || type in DangerousChangeType
const changes = pairs.map(([before, after]) => findSchemaChanges(built.get(before), built.get(after)).filter(isUnsafe))
console.log(JSON.stringify(changes))
