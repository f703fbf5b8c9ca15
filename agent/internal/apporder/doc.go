// Package apporder orders the apps of one node by their dependencies when the machine shuts down or boots. It needs no
// server: the dependencies come with the directory. It never waits for another node.
//
// systemd's After= cannot express this order: the dependencies of a transient unit are fixed at its start, while
// databases are replaced.
package apporder
