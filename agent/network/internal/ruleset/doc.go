// Package ruleset keeps tables of nftables in the kernel, twice.
//
// The anchor is a copy that belongs to a netlink socket. No other program can change it, and `nft flush ruleset` skips
// it, but it ends with the last process that has the socket. The plain copy needs no process, but a flush removes it.
// Packets pass the anchor first and then the plain copy, so rules must give the same result when applied twice.
//
// Each change of a copy is one transaction, with only the elements that have changed. Nothing in this package is safe
// for concurrent use.
package ruleset
