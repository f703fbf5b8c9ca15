// Package external runs the checks of external services on the leading server, and commits each change of their status.
//
// It writes nothing while no status or warning changes, except the times of reports to long TTLs.
// Stored results hold after a restart until a run contradicts them. A drill
// checks nothing. It does NOT register services, which package services does, and opens no connection itself.
package external
