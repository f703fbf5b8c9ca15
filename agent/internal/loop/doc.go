// Package loop paces the loops of the agent and its parts, and logs their repeated failures. It starts no goroutine.
// Only Signal is safe for concurrent use.
package loop
