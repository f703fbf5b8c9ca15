// Package fleet has the queries and mutations of nodes and instances: launch, placement, stop, drain and
// removal. It writes the desired state; package nodesync writes what nodes observe.
//
// The deadline of a draining service is stored here, so it survives restarts. Agents get the remaining time, because
// their clocks may differ.
package fleet
