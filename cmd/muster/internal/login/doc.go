// Package login names a new context and verifies its access key, for muster login and muster init.
package login
