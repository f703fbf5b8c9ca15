// Package heartbeats receives the heartbeats of nodes and acts on their silence: it marks nodes UNHEALTHY, prunes them,
// holds the brake and ends leases. It also commits the conditions of nodes. A heartbeat changes only memory and waits
// for no commit.
package heartbeats
