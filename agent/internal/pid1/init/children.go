package main

import (
	"errors"
	"os"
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
			break
		}
		if c := s.children[pid]; c != nil { // else an orphan
			c.status = &status
			if c.signalledAlone {
				_ = syscall.Kill(-pid, syscall.Signal(c.StopSignal))
			}
		}
	}
	for pid, c := range s.children {
		// At a stop, the rest of its process group gets the grace period too.
		if c.status != nil && (!s.stopping || c.Kind == pid1.Command || syscall.Kill(-pid, 0) != nil) {
			delete(s.children, pid)
			s.reportExit(c)
		}
	}
}

// reportExit tells the supervisor that its process has ended, and ends the instance if that is due.
func (s *server) reportExit(c *child) {
	if c == s.speaker {
		s.speaker = nil
		redirect(s.consolePipe, s.consolePipe)
	}
	c.output.flush()
	exit := pid1.Exit{Status: *c.status, Stopping: s.stopping}
	if c.caller != nil {
		c.caller.reportExit(exit)
	}
	_, _ = c.conn.Write(exit.Bytes()) // the supervisor may be gone
	_ = c.conn.Close()
	if c.Kind == pid1.Entrypoint && !s.stopping {
		s.exit(*c.status)
	}
	s.exitIfStopped()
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
	if !stops && s.policy.IgnoresSignals {
		return
	}
	to := s.leading()
	for pid, c := range s.children {
		switch {
		case stops && c.Kind != pid1.Command:
			target := pid1.StopTarget(pid, syscall.Signal(c.StopSignal))
			c.signalledAlone = target == pid
			_ = syscall.Kill(target, syscall.Signal(c.StopSignal))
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
	s.console.flush()
	if status.Signaled() {
		os.Exit(128 + int(status.Signal()))
	}
	os.Exit(status.ExitStatus())
}
