// Package sessions is the agent's part for the server's requests. It reads logs, runs commands, forwards ports, and
// passes questions about volumes and traffic on. It also applies the limits of the apps' logs.
//
// A session outlasts the connection for requests, but NOT the agent.
package sessions
