// Package model defines the types of a cluster, such as nodes, instances, services and changes, with their
// validation and status transitions.
//
// All other packages use it. It has no I/O, clock or goroutines, and imports only the standard library. The database,
// the state in memory and the API share its structs. An object is immutable once it has been passed on: change a copy
// from Clone.
package model
