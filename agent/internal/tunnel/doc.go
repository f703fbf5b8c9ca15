// Package tunnel keeps the WireGuard interface of a node. It uses the kernel's WireGuard, or else wireguard-go in the
// process tunnel.
//
// Both outlive the agent. The interface also outlives the process, so after a crash packets are dropped instead of
// leaving in plain text. The process ends with the interface. An upgrade does not replace it: agents of any version
// configure it with WireGuard's own protocol.
package tunnel
