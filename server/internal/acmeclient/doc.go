// Package acmeclient orders certificates from an ACME authority, and probes where names lead. It stores nothing and
// repeats no order: the registry does that.
//
// All its connections use one resolver. There is none by default, and a test or a program built for tests never gets
// that of the system, so neither can reach a public authority or a real name.
package acmeclient
