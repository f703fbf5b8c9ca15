// Package agentcalls sends the server's calls to agents: nudges, and requests for logs and commands. Calls are not
// stored, and may get lost.
package agentcalls
