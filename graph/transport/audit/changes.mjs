// Prints what graphql-js says of each pair of schemas in a file: a list of pairs, and a list
// of changes for each.
import { readFileSync } from 'node:fs'
import { buildSchema, findBreakingChanges, findDangerousChanges } from './clients.mjs'

const pairs = JSON.parse(readFileSync(process.argv[2], 'utf8'))
const built = new Map([...new Set(pairs.flat())].map((text) => [text, buildSchema(text)]))
const changes = pairs.map(([before, after]) => {
  const schemas = [built.get(before), built.get(after)]
  return [...findBreakingChanges(...schemas), ...findDangerousChanges(...schemas)]
})
console.log(JSON.stringify(changes))
