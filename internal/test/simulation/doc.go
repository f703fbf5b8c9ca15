// Package simulation runs whole clusters in one process, under virtual time and with injected faults. Real agents run
// on simulated hosts, and the real registry runs on a real SQLite database. The network between them drops, delays,
// duplicates and reorders calls. Servers and agents are killed, hosts restart, disks stall or reject writes, and wall
// clocks jump. Meanwhile operators launch, stop and remove instances, and watchers follow the changes.
//
// All random decisions derive from one seed, with a separate random generator for each actor. A seed therefore
// reproduces a run as far as Go's scheduler allows. The invariants (invariants_test.go, book_test.go) are checked
// during the run and again after the faults have ended.
//
// TestVolumes gives the hosts real directories as volumes. Disks go missing and machines are installed again, while an
// operator changes apps. Its rule is in ledger_test.go: an app runs on the data that it last wrote, unless a person was
// told otherwise. Backups are not simulated.
//
// TestJobs crosses both changes of daylight saving time. A lost leader is a killed server here, because its successor
// opens the registry in the same way.
//
// Runs are NOT identical byte for byte: goroutines that are due at the same instant run in any order. HTTP, GraphQL,
// suspended processes and disks that lose acknowledged writes are not simulated.
//
// The package consists only of tests. To repeat one seed, run:
//
//	go test ./internal/test/simulation -run 'TestSimulation$' -simulation.first=17 -simulation.seeds=1 -simulation.log
package simulation
