// Package network assigns subnets to nodes and addresses to instances, and tells each node its peers.
package network
