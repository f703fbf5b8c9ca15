package main

import (
	"errors"
	"os"
	"strconv"
	"syscall"

	"github.com/muster-cloud/muster/agent/internal/pid1"
)

// reap collects all processes that have ended, and tells their supervisors.
func (s *server) reap() {
	s.mu.Lock()
	defer s.mu.Unlock()
	for {
		var status syscall.WaitStatus
		pid, err := syscall.Wait4(-1, &status, syscall.WNOHANG, nil)
		if errors.Is(err, syscall.EINTR) {
			continue
		}
		if pid <= 0 {
			return
		}
		c := s.children[pid]
		if c == nil { // an orphan
			continue
		}
		delete(s.children, pid)
		if c == s.speaker {
			s.speaker = nil
			redirect(s.consolePipe)
		}
		c.output.finish()
		_, _ = c.conn.Write(pid1.Exit{Status: status, Stopping: s.stopping}.Bytes()) // the supervisor may be gone
		_ = c.conn.Close()
		if c.Kind == pid1.Entrypoint && !s.stopping {
			s.exit(status)
		}
		s.exitIfStopped()
	}
}

// forward passes a signal on to the entrypoint, or to the services if there is none. pid1.Stop stops the
// instance: the entrypoint and each service get their stop signal, once.
func (s *server) forward(sig syscall.Signal) {
	s.mu.Lock()
	defer s.mu.Unlock()
	stops := sig == pid1.Stop
	if sig == syscall.SIGPIPE || stops && s.stopping {
		return
	}
	to := s.leading()
	for pid, c := range s.children {
		switch {
		case stops && c.Kind != pid1.Command:
			name, _ := os.ReadFile("/proc/" + strconv.Itoa(pid) + "/comm")
			_ = syscall.Kill(pid1.StopTarget(pid, string(name)), syscall.Signal(c.StopSignal))
		case !stops && c.Kind == to:
			_ = syscall.Kill(pid, sig)
		}
	}
	s.stopping = s.stopping || stops
	s.exitIfStopped()
}

// leading returns the kind of the processes that the instance is for: its entrypoint, or its services if it has none.
func (s *server) leading() pid1.Kind {
	for _, c := range s.children {
		if c.Kind == pid1.Entrypoint {
			return pid1.Entrypoint
		}
	}
	return pid1.Service
}

func (s *server) exitIfStopped() {
	for _, c := range s.children {
		if c.Kind != pid1.Command {
			return
		}
	}
	if s.stopping {
		s.exit(0)
	}
}

// exit ends the instance with the status of its entrypoint. The kernel kills the remaining processes.
func (s *server) exit(status syscall.WaitStatus) {
	s.console.finish()
	if status.Signaled() {
		os.Exit(128 + int(status.Signal()))
	}
	os.Exit(status.ExitStatus())
}
