// Package schema compares a GraphQL schema with that of an earlier release.
//
// Changes reports the same changes as findBreakingChanges and findDangerousChanges of graphql-js, in the same words; a
// test in graph/transport/audit compares the two. Breaks also reports changes that break clients although the types
// stay compatible: other defaults, narrower access to fields, and new error codes.
package schema
