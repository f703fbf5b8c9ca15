// Package schema compares a GraphQL schema with that of an earlier release.
//
// Changes reports the same breaking and dangerous changes as findSchemaChanges of graphql-js, in the same words; a
// test in graph/transport/audit compares the two. Breaks also reports changes that break clients although the types
// stay compatible: narrower access to fields, and new error codes.
package schema
