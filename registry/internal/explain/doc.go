// Package explain judges nodes, instances, services, apps and the cluster, and says why they are as they are and what
// an operator can do. It reads one view of the state and changes nothing.
package explain
