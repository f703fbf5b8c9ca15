package shim

import (
	"bytes"
	"errors"
	"fmt"
	"strconv"
	"strings"
	"syscall"

	"golang.org/x/sys/unix"

	"github.com/muster-cloud/muster/agent/internal/rawfile"
)

// Process identifies a process. The start time distinguishes it from later ones with the same PID.
type Process struct {
	PID   int    `json:"pid"`
	Start uint64 `json:"start"` // clock ticks since the host's boot
}

// Identify returns the process that has a PID now.
func Identify(pid int) (Process, error) {
	start, _, err := stat(pid)
	return Process{PID: pid, Start: start}, err
}

// Alive reports whether the process exists and has not ended. A zombie has ended.
func (p Process) Alive() bool {
	if p.PID == 0 {
		return false
	}
	start, state, err := stat(p.PID)
	return err == nil && start == p.Start && (state != 'Z' && state != 'X' || hasThreads(p.PID))
}

// hasThreads reports whether a process still runs although its main thread has ended. That is so after pthread_exit,
// and for a moment when another thread executes a program, as supervisors do.
func hasThreads(pid int) bool {
	fd, err := unix.PidfdOpen(pid, 0)
	if err != nil {
		return false
	}
	defer unix.Close(fd)
	return awaitReadable(0, FD(fd)) != FD(fd)
}

// Signal sends a signal. If the process has ended, it does nothing.
func (p Process) Signal(sig unix.Signal) error {
	fd, err := p.Open()
	if err != nil || fd < 0 {
		return err
	}
	defer unix.Close(fd)
	if err := unix.PidfdSendSignal(fd, sig, nil, 0); err != nil && !errors.Is(err, unix.ESRCH) {
		return fmt.Errorf("signal process %d: %w", p.PID, err)
	}
	return nil
}

// Open returns a pidfd, or -1 if the process has ended.
func (p Process) Open() (int, error) {
	if p.PID == 0 {
		return -1, nil
	}
	fd, err := unix.PidfdOpen(p.PID, 0)
	if errors.Is(err, unix.ESRCH) {
		return -1, nil
	}
	if err != nil {
		return -1, fmt.Errorf("open process %d: %w", p.PID, err)
	}
	if !p.Alive() { // checked after opening: if it is alive now, the pidfd refers to it
		unix.Close(fd)
		return -1, nil
	}
	return fd, nil
}

// exitStatus returns how the process of a pidfd ended, after its parent has reaped it. It returns nil if the kernel
// does not report that, which needs Linux 6.15.
func exitStatus(fd int) *syscall.WaitStatus {
	info := unix.PidfdInfo{Mask: unix.PIDFD_INFO_EXIT}
	if fd < 0 || unix.IoctlPidfdInfo(fd, &info) != nil || info.Mask&unix.PIDFD_INFO_EXIT == 0 {
		return nil
	}
	status := syscall.WaitStatus(info.Exit_code)
	return &status
}

// Children returns the child processes.
func (p Process) Children() ([]Process, error) {
	text, err := rawfile.Read(fmt.Sprintf("/proc/%d/task/%d/children", p.PID, p.PID))
	if err != nil {
		return nil, err
	}
	var all []Process
	for field := range strings.FieldsSeq(string(text)) {
		pid, err := strconv.Atoi(field)
		if err != nil {
			return nil, err
		}
		if child, err := Identify(pid); err == nil { // else it has ended meanwhile
			all = append(all, child)
		}
	}
	return all, nil
}

// stat reads a process's start time and state.
func stat(pid int) (start uint64, state byte, err error) {
	text, err := rawfile.Read(fmt.Sprintf("/proc/%d/stat", pid))
	if err != nil {
		return 0, 0, err
	}
	// The name may contain blanks and parentheses, so the fields begin after the last parenthesis.
	_, rest, _ := bytes.Cut(text[max(0, bytes.LastIndexByte(text, ')')):], []byte(" "))
	fields := strings.Fields(string(rest))
	if len(fields) < 20 {
		return 0, 0, fmt.Errorf("process %d: %q is not a process status", pid, text)
	}
	start, err = strconv.ParseUint(fields[19], 10, 64)
	return start, fields[0][0], err
}
