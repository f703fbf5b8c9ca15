// Package companion has what the processes net and ingress share. Both outlive the agent, get their state from it over
// a socket in their directory, and hand over to a successor of another version.
//
// The package knows one request: a companion answers {"status": true} with its IdentifyProgram in the field "program".
package companion
