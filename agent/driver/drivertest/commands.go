package drivertest

import (
	"fmt"
	"strconv"
)

// Commands are the payloads that the suite needs, in the form that the driver under test can run.
type Commands struct {
	Idle     []string                                 // prints "ready" and runs until stopped; ends gracefully
	Stubborn []string                                 // ignores a graceful stop; prints "ready" first
	Describe []string                                 // prints HOSTNAME=… and each variable as NAME=value, one a line
	Missing  []string                                 // is not in the image
	Exit     func(status int, output string) []string // prints and exits
	OnTerm   func(status int, output string) []string // prints "ready"; on a graceful stop prints output and exits
	Write    func(path, text string) []string         // writes a file
	Append   func(path, text string) []string         // appends a line to a file and prints all of it
	Read     func(path string) []string               // prints a file
}

// ShellCommands are the payloads for an image with a shell.
func ShellCommands() Commands {
	sh := func(format string, args ...any) []string {
		return []string{"/bin/sh", "-c", fmt.Sprintf(format, args...)}
	}
	// sleep starts before the trap is set. A child that has inherited the trap loses a signal that arrives before its
	// exec, and the stop would then wait for that child until the grace period ends.
	return Commands{
		Idle:     sh("sleep 86400 & trap 'exit 0' TERM; echo ready; wait"),
		Stubborn: sh("trap '' TERM; echo ready; while :; do sleep 60; done"),
		Describe: sh("echo HOSTNAME=$(hostname); env"),
		Missing:  []string{"/bin/nosuch", "argument"},
		Exit: func(status int, output string) []string {
			return sh("echo %s; exit %d", output, status)
		},
		OnTerm: func(status int, output string) []string {
			return sh("sleep 86400 & trap 'echo %s; exit %d' TERM; echo ready; wait", output, status)
		},
		Write:  func(path, text string) []string { return sh("echo %s >%s", text, path) },
		Append: func(path, text string) []string { return sh("echo %s >>%s; cat %[2]s", text, path) },
		Read:   func(path string) []string { return sh("cat %s", path) },
	}
}

// FakeCommands are the payloads built into a Host. Host.Program adds others.
func FakeCommands() Commands {
	return Commands{
		Idle:     []string{"idle"},
		Stubborn: []string{"stubborn"},
		Describe: []string{"describe"},
		Missing:  []string{"/bin/nosuch", "argument"},
		Exit: func(status int, output string) []string {
			return []string{"exit", strconv.Itoa(status), output}
		},
		OnTerm: func(status int, output string) []string {
			return []string{"on-term", strconv.Itoa(status), output}
		},
		Write:  func(path, text string) []string { return []string{"write", path, text} },
		Append: func(path, text string) []string { return []string{"append", path, text} },
		Read:   func(path string) []string { return []string{"read", path} },
	}
}
