// Package backups schedules and runs the jobs that back up, verify and restore volumes, and recovers apps from their
// backups. Nodes do the copying.
package backups
