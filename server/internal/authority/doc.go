// Package authority stores and rotates the certificate authority of a cluster, and issues the certificates of servers
// and nodes. The database has the authority, and the data directory a copy. The caller decides who gets a certificate.
package authority
