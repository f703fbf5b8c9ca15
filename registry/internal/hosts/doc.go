// Package hosts has the host names of apps and of the console, their certificates, and the table that the ingress of
// each node follows.
//
// Private keys and password hashes are only in the sealed part of stored objects and in the stream to nodes. The area
// reaches the network only through core.Deps.ACME.
package hosts
