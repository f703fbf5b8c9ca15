package shim

import (
	"errors"
	"os"
	"os/signal"
	"sync"
	"syscall"
	"time"

	"golang.org/x/sys/unix"

	"github.com/muster-cloud/muster/agent/internal/pid1"
)

// Watch supervises a machine or service until it has ended. From then on, the process survives the signals that end a
// session.
func Watch(p Plan) Outcome {
	signal.Ignore(unix.SIGINT, unix.SIGHUP)
	if p.Role == Service {
		return watchService(p)
	}
	return watchMachine(p)
}

// Threads returns the number of threads that Watch can need at once.
func (p Plan) Threads() int {
	switch {
	case p.hasPipes():
		return 4
	case p.Lease == 0 && p.Lifetime.End == 0:
		return 6
	}
	return 8
}

func tellAgent(p Plan) {
	if p.Agent > 0 {
		_, _ = unix.Write(int(p.Agent), []byte("R")) // if the agent has ended, the next one finds the records
		_ = unix.Close(int(p.Agent))
	}
}

// Guard kills a command and removes its group when the agent has ended.
func Guard(p Plan) error {
	signal.Ignore(unix.SIGINT, unix.SIGHUP, unix.SIGTERM)
	if p.InputLink > 0 { // the goroutine ends with the program
		go pid1.InputHold{Pipe: int(p.InputPipe), Link: os.NewFile(uintptr(p.InputLink), "agent")}.Release()
	}
	awaitReadable(-1, p.Agent)
	return errors.Join(p.Group.Kill(), p.Group.Remove())
}

// awaitReadable returns the first descriptor that has data or has ended, or 0 after the timeout. A negative timeout
// means none.
func awaitReadable(timeout time.Duration, fds ...FD) FD {
	polled := make([]unix.PollFd, len(fds))
	for i, fd := range fds {
		polled[i] = unix.PollFd{Fd: int32(fd.number()), Events: unix.POLLIN}
	}
	var left *unix.Timespec
	if timeout >= 0 {
		left = new(unix.NsecToTimespec(int64(timeout)))
	}
	for {
		if _, err := unix.Ppoll(polled, left, nil); !errors.Is(err, unix.EINTR) {
			break
		}
	}
	for i, fd := range fds {
		if polled[i].Revents != 0 {
			return fd
		}
	}
	return 0
}

// readExit waits for the report of muster-init. It returns false if the machine ended first.
func readExit(conn FD, timeout time.Duration) (pid1.Exit, bool) {
	if conn < 1 || awaitReadable(timeout, conn) == 0 {
		return pid1.Exit{}, false
	}
	message := make([]byte, 16)
	n, _ := unix.Read(int(conn), message)
	return pid1.ParseExit(message[:max(n, 0)])
}

// reapChild waits for a child and returns its status; nil: it is no child.
func reapChild(p Process) *syscall.WaitStatus {
	for {
		var status syscall.WaitStatus
		_, err := syscall.Wait4(p.PID, &status, 0, nil)
		if err == nil {
			return &status
		}
		if !errors.Is(err, unix.EINTR) {
			return nil
		}
	}
}

// runUntilStopped runs fn in the background. stop closes quit and waits for fn.
func runUntilStopped(fn func(quit <-chan struct{})) (stop func()) {
	quit := make(chan struct{})
	var running sync.WaitGroup
	running.Go(func() { fn(quit) })
	return func() {
		close(quit)
		running.Wait()
	}
}

// sleep returns false if quit is closed first.
func sleep(d time.Duration, quit <-chan struct{}) bool {
	select {
	case <-quit:
		return false
	case <-time.After(d):
		return true
	}
}
