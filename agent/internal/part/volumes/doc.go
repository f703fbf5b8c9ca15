// Package volumes is the agent's part for volumes. It checks their identity before each use, fills and measures them,
// and runs the server's tasks: backups, restores, moves and imports.
//
// It ends with the agent, and the next agent repeats the tasks that are still assigned. It pauses instances for
// backups, but does NOT start or stop them.
package volumes
