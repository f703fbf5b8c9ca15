// Package envfile parses files of environment variables, with one NAME=VALUE or NAME per line.
//
// Values are literal. Errors and notes give line numbers and no text, not even a name: a line of a private key looks
// like one.
//
// Quotes stay a part of a value, because removing them would change passwords that work today.
package envfile
