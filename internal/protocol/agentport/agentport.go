// Package agentport has what server and agent must agree on about the agent's port, and about nudges that bypass it.
package agentport

// Alternate is the TCP port to which an agent moves when a workload asks for its default port.
const Alternate = 7380

// Moved is the feature of an agent that has moved. A firewall may not know its new port, so the server nudges it over
// the subscription agentRequests, by a request with the id NudgeID.
const Moved = "moved-port"

// SocketNudges is the feature of an agent that takes nudges over agentRequests, wherever its port is.
const SocketNudges = "socket-nudges"

// NudgeID is the id of a request that is a nudge. The agent sends no answer to it.
const NudgeID = 0
