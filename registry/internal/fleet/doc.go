// Package fleet has the queries and mutations of nodes, instances and services: launch, placement, stop, drain and
// removal. It writes the desired state; package nodesync writes what nodes observe.
package fleet
