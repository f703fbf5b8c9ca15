// Package deptest checks the rules of this repository as tests: which package may import which and why, the conventions
// of the GraphQL schema, the length of functions, and working links and examples in the docs. It has no code outside of
// tests.
//
// If a rule is in the way, change it here in the same commit and state the reason. Don't work around it.
package deptest
