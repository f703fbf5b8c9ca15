// Package externalcheck runs the checks of services outside muster from the server, on the schedule of package check.
//
// A service that is not published is judged as a visitor would judge it. A published one fails only by its own wrong
// answer, because a failure withdraws its entries.
//
// It resolves a host name at each run, and asks for permission before it connects to each address. Its output goes into
// alerts, so it has no path, no expected text, and no text that a service has sent. It does NOT store results, or decide
// what follows from them.
//
// # How to add a kind of health check
//
// These are the files of ping, which only the server runs.
//
//   - schema.graphqls: the kind; then make generate
//   - model/check.go: its constant, and its place in Connects if it uses the network
//   - model/check_kind.go: its row. Validation, --check, files and help read that table
//   - server/externalcheck/ping.go: the check, with a test beside it; server/externalcheck/attempt.go: its case in run
//   - a migration, and RequireFormat of server/base/format.go, since servers of the last release do not know it
//   - server/console/ui/console/service/draft.ts and server/console/ui/console/dialogs/service.tsx: its place in the
//     console's form; server/console/ui/console/service/checks.ts: its description
//   - docs/reference/checks.md: its row
//
// A kind for instances runs in agent/check/probe.go, and its row names a feature of model/feature.go.
//
// A new key also needs a field in model.Check, Check and CheckInput, a row in model/check_kind.go, and its name in
// client/operations.graphql and graph/deployer_rules.txt. internal/text/phrase/phrase.go describes a check in service
// show.
package externalcheck
