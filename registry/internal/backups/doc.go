// Package backups schedules and runs the jobs that back up, verify and restore volumes, recovers apps and projects from
// their backups, and moves projects to other nodes. Nodes do the copying.
package backups
