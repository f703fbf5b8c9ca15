// Package feedcluster runs the built-in NATS server for other programs, on one server or several.
//
// A layout is a set of servers that store the streams: one, or the members of a JetStream cluster. The members of a
// layout never change. When the voting servers change, the leader's Mover starts a new layout, disconnects all clients,
// copies the streams, and records the new layout in the database. So JetStream never has to follow the membership of
// package quorum, and a leader that is lost during a move leaves the former layout as it was.
//
// Each server has a Host. It stores nothing but NATS's files: the leader tells it twice a second what to run. A Host
// accepts clients also while it is in no layout, and relays them to a host. Routes and relayed clients use the
// port of the API, with the TLS of the members.
//
// A cluster has only one stream, because a move is not safe for every stream: one with sources would get their messages
// again.
package feedcluster
