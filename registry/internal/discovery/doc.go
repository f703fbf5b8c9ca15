// Package discovery decides which services are in the discovery feed, publishes their entries, and answers lookups.
//
// A node's key publishes only granted names, because load balancers follow the feed and a node chooses its own address.
//
// Its tests are in the packages registry and fleet.
package discovery
