// Package backups schedules and runs the jobs that back up, verify and restore volumes, and recovers apps and projects
// from their backups. Nodes read and write the files.
//
// The backups of a removed volume never expire: they are its last copy, and the removal may be a mistake. A test
// restore runs the whole project, because a database that starts alone does not show that the site works.
package backups
