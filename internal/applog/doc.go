// Package applog stores the output of apps on a node, so that it outlives their replicas.
//
// Each app has a directory of segments: text files with one record a line, named by the position of their first byte.
// Several processes can append to one log, and readers take no lock. The oldest segments are deleted to keep the
// Limits. Nothing is synced: a power failure can lose the last lines, and readers skip what it has damaged.
//
// Supervisors write these logs, so an agent's restart loses no line. journald is not used: not every node runs it, and
// it has no limit for one app.
package applog
