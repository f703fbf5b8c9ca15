// Package probe tests the paths between nodes.
//
// A probe is an echo request between addresses in the nodes' instance networks, so the peer's kernel answers it while
// the agent is stopped or slow. The agent answers too, from a packet socket: that works without a bridge, behind a
// firewall that drops pings, and on a path that is not in use. On networks that drop ICMP, probes are UDP datagrams.
//
// Many firewalls pass pings and nothing else, so each round also has the first packet of a TCP connection.
package probe
