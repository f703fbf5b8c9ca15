// Package nodesync registers nodes, gives each its assignments, and applies its reports. Other areas take part in both
// through Participant.
package nodesync
