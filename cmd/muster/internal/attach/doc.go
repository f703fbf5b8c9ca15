// Package attach connects the streams of this process to a command in an instance, and copies files through such a
// command. exec, run and cp use it, and so do their forms in muster compose.
package attach
