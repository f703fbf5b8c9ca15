// Package keepalive detects dead peers on a connection, and tolerates peers that are quiet, slow or paused.
//
// Read on a Conn fails when no byte has arrived for Options.Silence. Every byte counts as a sign of life: a ping, a
// pong, or part of a large message on a slow line. The time between two calls of Read isn't counted, and neither is
// time in which our own process was suspended. Options.Suspended gives a paused peer more time.
//
// The package does NOT send pings. The protocol on top of the connection must do that.
//
// Deadlines cannot tell a paused peer from a dead one, and TCP_USER_TIMEOUT also ends a connection whose peer answers
// but has a full buffer.
package keepalive
