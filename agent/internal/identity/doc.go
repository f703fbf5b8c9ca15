// Package identity stores who an agent is across its restarts: the ids that the server has issued, and the incarnation,
// which must never decrease. While the file is open, the state directory is locked against a second agent.
package identity
