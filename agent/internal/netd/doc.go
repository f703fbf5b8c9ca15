// Package netd is the process net of a node, and the agent's client for it.
//
// net answers DNS inside each instance, and keeps files open for the agent, such as the socket that owns the anchor of
// the firewall. It outlives the agent, and ends when it has neither an agent nor an instance. Its directory contains:
//
//	socket   for the agent, and for a successor
//	journal  the requests that restore its state after a crash, except the kept files
//	log      its error messages, unless systemd runs it
//
// A net that finds another one at its start takes over that one's state and sockets, so an upgrade loses no query.
// After a crash, queries get no answer until the agent or systemd has started the next one.
//
// Different versions exchange requests, so fields may be added but must never change their meaning.
//
// DNS listens inside each instance because the socket then identifies the caller, and the node's firewall cannot block
// it. There is no cache, so one instance cannot affect the answers that another gets.
package netd
