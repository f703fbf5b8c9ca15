// Package discovery decides which services are in the discovery feed, publishes their entries, and answers lookups.
//
// A node's key publishes only granted names, because load balancers follow the feed and a node chooses its own address.
//
// Package services tests the entries of services that nodes register. The model test of the publish policy is in
// package registry, which alone can reach a running Area.
package discovery
