// Package paths is a node's part in the choice of paths, see package mesh. It probes its peers, reports the results,
// applies the server's plan to the tunnel, and says which routes are needed. It changes no path by itself.
//
// In a node's network, the bridge has the first address (.1). The address before it (.0) always leads through
// the tunnel to that node, so that the tunnel can be probed while the rest of the network is relayed.
//
// While all direct routes work, there is no tunnel and no file.
package paths
