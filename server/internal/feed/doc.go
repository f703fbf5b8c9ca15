// Package feed connects the registry with the discovery feed: it publishes the cluster's entries, commits those of
// other publishers, and serves lookups by Prometheus and DNS. A feed that fails stops only the exchange of entries.
// Package registration has the protocol, and feedcluster runs NATS on several servers.
package feed
