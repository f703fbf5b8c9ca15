// Package listener accepts the connections of the server's port: it limits their number, and lets local programs
// connect without TLS. A Probe tests that the port still answers. The package does not read requests or authenticate
// callers.
package listener
