// Package traffic is the agent's part for traffic. It follows the server's directory, peers, paths and routes of hosts,
// passes them to the router, the driver and the ingress, and reports their state.
//
// It ends with the agent, and carries NO traffic of apps: the kernel and the processes of the packages netd, ingress
// and tunnel do, and they continue with what they last got.
package traffic
