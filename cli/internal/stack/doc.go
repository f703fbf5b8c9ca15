// Package stack has the commands for Compose projects: up, down, and muster compose with its subcommands.
//
// Until its one call of applyProject, up only adds images and uploads to the server. The server does all the rest.
//
// muster compose is a separate set of commands, because the released up, run and logs have other flags and exit codes
// than Compose. A command for some services still translates the whole file, because shared volumes and one-shots
// depend on the other services.
package stack
