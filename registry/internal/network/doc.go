// Package network assigns subnets to nodes and addresses to instances and apps, and tells each node its peers.
package network
