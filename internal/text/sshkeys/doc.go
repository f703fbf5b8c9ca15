// Package sshkeys reads public ssh keys in the format of authorized_keys. Its errors never quote the input, which may be
// a private key.
package sshkeys
