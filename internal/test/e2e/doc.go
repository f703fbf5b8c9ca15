// Package e2e has the end-to-end tests: the built program with real instances, networks, registries and browsers.
//
// Each top-level test runs in parallel with the others, in a separate process with its own namespaces, environment and
// home directory: see package isolate. The program is in PATH as muster. Wait with until and the Go client, because a
// start of the program costs as much as a hundred requests. Size loads with package load.
package e2e
