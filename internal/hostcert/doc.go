// Package hostcert creates and reads the certificates of hosts, and describes what the registry needs from an ACME
// client. Its authority has nothing to do with the one that nodes and servers trust. It opens no files or sockets.
package hostcert
