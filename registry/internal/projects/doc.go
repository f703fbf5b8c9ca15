// Package projects stores which projects are closed and whom they allow, and knows how their apps are related: by
// names, by dependencies and by data. It enforces nothing: package traffic passes the settings to the nodes, and
// package apps starts the replicas.
package projects
