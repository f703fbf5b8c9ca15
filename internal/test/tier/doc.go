// Package tier lets a test state when it runs, and what it needs from the machine:
//
//	func TestSpellings_Nginx(t *testing.T) {
//		tier.Require(t, tier.Full, "nginx")
//
// A test without that call is in the quick tier and needs nothing, unless the TestMain of its package calls [Default].
//
// A plain go test runs the quick tier, as far as the machine meets its needs, and skips each other test with the
// reason. A test that -run selects always runs. The command internal/test/runner runs the higher tiers, where an unmet
// need is a failure. A bare t.Skip would not do, because CI could not tell a missing program from a pass. Build tags
// would compile a package once for each tier.
//
// The runner reads the calls from the source, because it must know a test's needs before it starts the test: it drops
// root's privileges and the network for tests that don't ask for them, and it builds no package that has no test in the
// tier. The arguments of the calls must therefore be constants of this package, and string literals for programs.
package tier
