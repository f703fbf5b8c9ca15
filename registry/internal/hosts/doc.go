// Package hosts has the domains of apps, instances and the console, their certificates, and the table that the ingress
// of each node follows.
//
// Private keys and password hashes are only in the sealed part of stored objects and in the stream to nodes. The area
// reaches the network only through core.Deps.ACME.
//
// A host belongs to an app instead of a release, so a rollback cannot bring back an old password. Each certificate
// order is committed as a failure before it is placed, so a crash cannot exceed the authority's rate limits.
package hosts
