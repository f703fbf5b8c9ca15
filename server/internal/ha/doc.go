// Package ha knows whether a server is one of several, for high availability. Package quorum has Raft. The packages
// below ha have the other work that several servers share:
//   - join adds a new server to the cluster.
//   - members is the leader's view of all servers.
//   - forward and dnsrelay pass requests and DNS queries to the leader.
//   - sharedtargets tests that all servers reach the same backup destinations.
//   - grouprecord remembers which servers a recovery has replaced.
package ha
