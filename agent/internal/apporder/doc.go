// Package apporder orders the apps of one node by their dependencies when the machine shuts down or boots. It needs no
// server: the dependencies come with the directory. It never waits for another node.
package apporder
