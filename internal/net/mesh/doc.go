// Package mesh chooses the path between the instances of each two nodes.
//
// Each agent sends a Report with its present paths and the results of its probes, and gets a Plan. Plans follow from
// the reports alone, so a server stores nothing, and both nodes of a pair get the same path. A path changes only when
// both report the need: one node cannot tell a broken path from a stopped or overloaded agent.
//
// Reports and plans leave out working direct routes, and are empty on a plain LAN. Different versions exchange them as
// JSON, so fields may be added but must never change their meaning.
//
// # Why the server chooses the paths
//
// Each node has a /24 for its instances. A LAN can route these addresses, but many clouds drop them, and machines
// behind NAT have no route to each other. So each agent adds a plain route to the other nodes on its LAN, and tests it.
// From the reports, the server chooses a direct route, a WireGuard tunnel or a relay for each pair of nodes. Tunnels
// everywhere would burden a LAN needlessly, and need another open port.
//
// Nodes that decided alone could choose different relays. WireGuard accepts a subnet's packets from only one peer, so
// it would drop the traffic. Without a server, existing paths therefore keep working, but a failed one is not replaced.
package mesh
