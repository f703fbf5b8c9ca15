// Package backups writes the backups of the server: on a schedule, as a part of the cluster's backup, and as a
// download. It also holds the destination of volume backups, and serves its restic repositories to nodes.
//
// Each copy of the database is verified before it is written. The package does NOT decide when volumes or the whole
// cluster are backed up: the registry does. The file format is in internal/backup.
package backups
