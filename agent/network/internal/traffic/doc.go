// Package traffic turns the directory of a cluster into the nftables tables of one node. It does not call the kernel.
//
// The table of the bridge family hands packets between instances to the node's routing, so that they take the same path
// with and without br_netfilter. The table of the ip family translates the addresses of apps at the caller's node, and
// filters connections to closed projects at the receiver's node. While a project is closed, each port of the bridge is
// bound to the addresses of its instance. Isolated instances are confined at their own node, in both directions.
//
// The work for a change depends on the replicas of the changed apps, the instances of this node and the number of
// nodes, not on the number of instances in the cluster.
//
// Loading br_netfilter instead would change every bridge on the machine. Replicas are in one map for each position,
// because nft can reload a single map with a random key only through the packet mark, which other programs use.
package traffic
