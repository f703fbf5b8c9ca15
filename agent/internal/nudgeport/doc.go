// Package nudgeport serves the port at which an agent receives nudges: the server's notifications that the desired
// state has changed. The port follows the address of the machine, and moves away if a service needs its number.
package nudgeport
