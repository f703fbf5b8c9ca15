// Package restic backs up and restores volumes with the program restic, version 0.14 or later.
//
// Each volume has a repository, which restic reaches through the server: a Session forwards its requests from a port on
// the loopback. So nodes need no credentials for the place of the backups, and have access only during a job.
//
// The package does NOT lock repositories against each other's jobs: the server runs a backup alone. It does not make a
// snapshot consistent either: the caller pauses the writers.
//
// A repair moves damaged files aside instead of deleting them, because most of their content can still be rescued by
// hand.
package restic
