// Package tier decides which tests run. One table, in rules.go, gives each test a tier and its needs.
//
// A plain go test runs the quick tier, as far as the machine meets its needs, and reports each other test as skipped,
// with the reason. A test that -run names always runs. The command internal/test/runner runs the higher tiers, where an
// unmet need is a failure.
//
// A t.Skip in each test would scatter the needs, and CI could not tell a missing tool from a pass. Build tags would
// compile a package once for each tier.
//
// The runner gives go test as a whole a private network. With one for each binary, by -exec, Go would cache no result.
package tier
