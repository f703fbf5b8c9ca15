// Package credentials has what identifies a node to its server: its access key, its private key and its certificate,
// which are files in the agent's state directory. Join gets them for a join token, Open reads them, and KeepRenewed
// replaces the certificate before it expires.
//
// A node without credentials could only join again. So each file has a second copy, from which a damaged one is
// restored.
package credentials
