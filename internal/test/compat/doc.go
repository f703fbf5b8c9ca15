// Command compat checks that the source tree still supports everything that the last release offers: GraphQL
// operations, the command line and its output, HTTP routes and template functions. It accepts a break only if an
// upgrade step in CHANGELOG.md names it. internal/build/compat.sh runs the check.
//
// The directory baseline records what the release offers. `compat -record` writes it.
//
// # What is checked
//
//   - GraphQL: the rules of graphql-js' findBreakingChanges. Also, no default value changes, no role loses access to a
//     field, no error code is added, and the operations of the release's client stay valid. Raising a limit is no
//     break.
//   - The command line: each command, alias, flag, default and MUSTER_ variable works in the real binary.
//   - Output and HTTP: exit codes, the fields of -o json and -o yaml, status codes, content types, metrics and template
//     functions, in a session with simulated nodes. Give a new command, route or output a line in program/session.txt,
//     from which the next baseline is recorded.
//   - Go: the program in the directory outside, which uses each Go name that the manual shows, compiles outside the
//     module.
//
// # How to record a release
//
// Never edit the baseline. After a release, take these steps:
//
//   - Run internal/build/compat.sh --record COMMIT. It refuses a commit that breaks a promise of the present baseline.
//     The file baseline/COMMIT names the commit, and recording the same commit again gives the same files.
//   - Record a data set with internal/test/compat/data/record.sh. List it in
//     internal/test/compat/data/recorded_test.go, and with its commit under "Go back" in docs/upgrade.md.
//   - Raise Next in internal/protocol/release.
package main
