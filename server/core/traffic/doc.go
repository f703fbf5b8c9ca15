// Package traffic derives the directory from the state, streams it to nodes, and explains why a connection fails.
//
// The directory is not stored. It follows a commit within milliseconds, and a change of one instance costs the same in
// a cluster of any size. A mutation does not wait until nodes have applied it.
//
// Its tests are in package network.
package traffic
