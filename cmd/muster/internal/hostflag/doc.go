// Package hostflag parses the flag --host of the commands that deploy an app or launch an instance.
package hostflag
