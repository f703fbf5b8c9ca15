// Peers measures muster beside etcd, nats-server and Consul: the same jobs by the same loops, one server at a time, with the
// CPU time of the server's process. `make bench-peers` builds or installs the servers and runs it.
// As root, it also measures launches, builds, logs and the memory beside a replica, with podman as the peer.
// docs/performance.md describes the jobs.
package main
