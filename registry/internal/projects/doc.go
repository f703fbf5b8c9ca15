// Package projects stores which projects are closed and whom they allow, and keeps the names within a project unique.
// It enforces nothing: package traffic passes the settings to the nodes.
package projects
