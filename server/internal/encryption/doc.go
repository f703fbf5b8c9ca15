// Package encryption coordinates encryption at rest among the servers. The store encrypts the values, but every server
// that may take over needs the key, and must erase its old plain values. So the leader's Encryptor sends orders through
// Peers, and the Member of each server executes them.
package encryption
