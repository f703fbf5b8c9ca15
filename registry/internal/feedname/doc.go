// Package feedname decides which services of a name get traffic when they fail, and when that name is down. Clients
// of the discovery feed use names, so all protections of single services follow one rule:
//
// A protection may keep a name from becoming empty. It never keeps a failed or withdrawn service beside a working one,
// never empties a name that has a healthy one, and never ends or erases an outage.
//
// An entry is fresh unless it is STALE, and a name is served while it has a fresh entry. An external service is silent
// if it went from healthy straight to a timeout or an expired TTL. It is in doubt if most others went silent with it,
// and superseded once another service has taken its place.
//
// The package only reads a view. Package external stores doubts and successions, discovery publishes last resorts,
// traffic sends them to the nodes, fleet keeps lost leases, and explain reports outages. Its tests are in package
// problems, and TestNames is its simulation.
package feedname
