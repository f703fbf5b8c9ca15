// Package isolate runs each top-level test of a package in a separate process, several at once.
//
// As root, each process has new network and mount namespaces, with only a loopback interface and an empty /run/netns.
// A test may therefore use fixed ports and subnets, call t.Setenv, and name things by its process ID. It needs no
// t.Parallel. Cgroups, process IDs and files are shared with the machine. Without the privileges for that, a user
// namespace takes their place, or the tests have only their processes: see Level.
//
// One test more than there are processors runs at any time. Further tests start only while a processor is idle, so a
// slow machine runs fewer tests at once instead of starving their timers.
//
// The flags of go test keep their meaning, except that -timeout applies to each test. The output of a test appears when
// the test has ended. Benchmarks run in one isolated process. Coverage and profiles are not merged.
package isolate
