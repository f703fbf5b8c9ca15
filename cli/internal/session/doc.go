// Package session has the commands that reach into an instance through the server: exec, run, cp and forward.
package session
