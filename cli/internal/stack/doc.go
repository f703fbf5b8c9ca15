// Package stack has the commands for Compose projects: up, down, and muster compose with its subcommands.
//
// Until its one call of applyProject, up only adds images and uploads to the server. The server does all the rest.
package stack
