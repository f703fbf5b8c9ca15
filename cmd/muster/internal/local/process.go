package local

import (
	"bytes"
	"fmt"
	"os"
	"slices"
	"strconv"
	"syscall"
)

// identify stores the identity of this process in s.
func (s *Server) identify() (err error) {
	s.PID = os.Getpid()
	if s.Started, err = startOf(s.PID); err != nil {
		return err
	}
	var key syscall.Stat_t
	if self() == 0 && syscall.Stat(s.KeyFile, &key) == nil {
		s.KeyOwner = key.Uid
	}
	s.Network, err = networkID()
	return err
}

// reachable reports whether s is in this process's network namespace.
func (s *Server) reachable() bool {
	network, err := networkID()
	return err == nil && network == s.Network
}

// lives reports whether the process of s still runs, in any network namespace, and belongs to one of the owners.
func (s *Server) lives(owners ...uint32) bool {
	started, err := startOf(s.PID)
	if err != nil || started != s.Started {
		return false
	}
	info, err := os.Stat(processDir(s.PID))
	return err == nil && ownedBy(info, owners)
}

func processDir(pid int) string { return "/proc/" + strconv.Itoa(pid) }

// startOf returns when a process started, in clock ticks since boot.
func startOf(pid int) (uint64, error) {
	text, err := os.ReadFile(processDir(pid) + "/stat")
	if err != nil {
		return 0, err
	}
	// The program name is in brackets and can itself contain brackets.
	fields := bytes.Fields(text[bytes.LastIndexByte(text, ')')+1:])
	const start = 19 // index after the name
	if len(fields) <= start {
		return 0, fmt.Errorf("process %d: its state cannot be read", pid)
	}
	return strconv.ParseUint(string(fields[start]), 10, 64)
}

func networkID() (string, error) { return os.Readlink("/proc/thread-self/ns/net") }

func ownedBy(info os.FileInfo, owners []uint32) bool {
	stat, ok := info.Sys().(*syscall.Stat_t)
	return ok && slices.Contains(owners, stat.Uid)
}
