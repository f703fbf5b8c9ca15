// Package testproc finds and ends the processes and cgroups that a test has started, and keeps their output.
package testproc

import (
	"bytes"
	"fmt"
	"os"
	"path/filepath"
	"strconv"
	"strings"
	"syscall"
)

// Process is a process of this machine.
type Process struct {
	PID, Parent int
	Ended       bool
	Command     string // words end with NUL
}

// Read returns the process with an ID, if it exists.
func Read(pid int) (p Process, found bool) {
	stat, err := os.ReadFile(fmt.Sprintf("/proc/%d/stat", pid))
	if err != nil {
		return p, false
	}
	fields := strings.Fields(string(stat[bytes.LastIndexByte(stat, ')')+1:]))
	command, _ := os.ReadFile(fmt.Sprintf("/proc/%d/cmdline", pid))
	p = Process{PID: pid, Ended: fields[0] == "Z" || fields[0] == "X", Command: string(command)}
	p.Parent, _ = strconv.Atoi(fields[1])
	return p, true
}

// IsAlive reports whether a process exists and is no zombie.
func IsAlive(pid int) bool {
	p, found := Read(pid)
	return found && !p.Ended
}

// Tree returns the processes that root selects, and then their descendants.
func Tree(root func(Process) bool) (pids []int) {
	children := map[int][]int{}
	paths, _ := filepath.Glob("/proc/[0-9]*")
	for _, path := range paths {
		pid, _ := strconv.Atoi(filepath.Base(path))
		if p, found := Read(pid); found && !p.Ended && root(p) {
			pids = append(pids, pid)
		} else if found {
			children[p.Parent] = append(children[p.Parent], pid)
		}
	}
	for k := 0; k < len(pids); k++ {
		pids = append(pids, children[pids[k]]...)
	}
	return pids
}

// SignalAll sends a signal to those of the processes that still exist.
func SignalAll(pids []int, signal syscall.Signal) {
	for _, pid := range pids {
		_ = syscall.Kill(pid, signal)
	}
}
