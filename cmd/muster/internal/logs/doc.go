// Package logs reads and prints the logs of instances, services, apps and projects. It merges the lines of several
// replicas by time.
package logs
