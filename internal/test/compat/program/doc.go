// Package program compares a muster binary with that of an earlier release. It uses the binary only from outside, as
// scripts and programs do.
//
// Commands records commands, aliases and flags, with the default, the variables and the accepted values of each flag.
// Session runs command lines and HTTP requests against a server with simulated nodes. It records exit codes, the fields
// of JSON and YAML output, status codes, content types, the functions of templates, and the exact output of commands
// that write files for programs.
//
// Texts, tables and the order of fields may change, because they are for people.
package program
