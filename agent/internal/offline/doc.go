// Package offline selects the part of a node's assignments that its agent may start after a boot without a server.
package offline
