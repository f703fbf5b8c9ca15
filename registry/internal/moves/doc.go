// Package moves takes the replicas and volumes of a project to another node. The originals count until one commit
// switches to the received volumes. Nodes send the files to each other through the server, which stores none of them.
//
// A failure after the switch does not return to the originals, because the new replicas may have written.
package moves
