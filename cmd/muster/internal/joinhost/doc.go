// Package joinhost finds the address at which other machines can join a server, for muster token create and muster
// machine add.
package joinhost
