// Package attach connects the streams of this process to a command in an instance, and copies files through such a
// command. exec, run, cp and their forms in muster compose use it, and so does instance launch --attach.
package attach
