// Package listener accepts the connections of the server's port: it limits their number, and lets local programs
// connect without TLS. It does not read requests or authenticate callers.
package listener
