// Package restores brings data back: it restores and imports volumes, and recovers apps, projects, persistent
// instances and the whole cluster from their backups. Package backups runs its jobs.
//
// Each way to recover only selects workloads. The planner in recovery.go applies the same rules to all of them.
//
// A volume that it replaces is renamed and kept. It recovers nothing unless a person asks.
package restores
