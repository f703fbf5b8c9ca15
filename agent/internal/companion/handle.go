package companion

import (
	"context"
	"errors"
	"fmt"
	"log/slog"
	"os"
	"slices"
	"syscall"
	"time"

	"golang.org/x/sys/unix"

	"github.com/muster-cloud/muster/internal/sys/delay"
)

const (
	pollInterval = 5 * time.Millisecond
	// checkInterval is the time between two attempts to start a process.
	checkInterval = 2 * time.Second
	// statusInterval is the time between two requests for the status of a process that runs.
	statusInterval = 5 * time.Second
)

// ErrDisconnected is the result of a call without a connection.
var ErrDisconnected = errors.New("the connection to the process has ended")

// Handle is the agent's end of a companion. All exported fields are required. It is not safe for concurrent use.
type Handle struct {
	Name    string
	Dir     string // created if missing
	Program string // the path of the binary
	// Start starts the process. It returns the process if that is a child, else nil.
	Start  func(ctx context.Context) (*os.Process, error)
	Logger *slog.Logger

	link     *Link         // nil: not connected
	pidfd    *os.File      // of the connected process; nil: it is in another PID namespace
	children []*os.Process // to be reaped
	failed   bool          // the last start
}

// ConnectOrStart connects to a process that runs Program, and starts one if necessary. After an error, the handle may
// be connected to a process of another version.
func (h *Handle) ConnectOrStart(ctx context.Context) error {
	previous := h.Connect()
	var status struct{ Program string }
	err := h.Call(map[string]bool{"status": true}, &status)
	if err == nil && status.Program == IdentifyProgram(h.Program) {
		h.failed = false
		return nil
	}
	h.Disconnect()
	err = h.startProcess(ctx, previous)
	h.failed = err != nil
	if err == nil || ctx.Err() != nil {
		return err
	}
	if h.Connect(); h.link != nil {
		h.Logger.Warn(h.Name+" of the previous version continues until the agent restarts", "err", err)
	}
	return fmt.Errorf("start the process %s: %w", h.Name, err)
}

// startProcess starts the process and connects to it. previous is the PID of its predecessor, or 0.
func (h *Handle) startProcess(ctx context.Context, previous int) error {
	if err := os.MkdirAll(h.Dir, 0o700); err != nil {
		return err
	}
	child, err := h.Start(ctx)
	if err != nil {
		return err
	}
	if child != nil {
		h.children = append(h.children, child)
	}
	wait := CallTimeout
	if h.failed { // all callers wait meanwhile, and the next attempt finds a slow process
		wait = checkInterval / 4
	}
	// Also after the end of ctx: the agent could not stop a process that does not listen yet.
	for deadline := time.Now().Add(wait); time.Now().Before(deadline); time.Sleep(pollInterval) {
		if pid := h.Connect(); pid != 0 && pid != previous {
			return nil
		}
		h.Disconnect()
		h.ReapChildren()
		if child != nil && !slices.Contains(h.children, child) {
			return fmt.Errorf("it has exited; see %s/log", h.Dir)
		}
	}
	return fmt.Errorf("it does not answer; see journalctl -t muster-%s, or %s/log", h.Name, h.Dir)
}

// Connect connects if the process listens. It returns its PID, or 0.
func (h *Handle) Connect() int {
	if h.link, _ = Dial(h.Dir); h.link == nil {
		return 0
	}
	peer, err := h.link.peer()
	if err != nil {
		return 0
	}
	if fd, err := unix.PidfdOpen(int(peer.Pid), 0); err == nil {
		h.pidfd = os.NewFile(uintptr(fd), h.Name)
	}
	return int(peer.Pid)
}

// Connected reports whether calls can be made.
func (h *Handle) Connected() bool { return h.link != nil }

// Disconnect closes the connection. The process continues.
func (h *Handle) Disconnect() {
	if h.link != nil {
		_ = h.link.Close()
		_ = h.pidfd.Close() // may be nil
	}
	h.link = nil
	h.pidfd = nil
}

// Call sends a request. If that fails it disconnects, and kills a process that is stuck.
func (h *Handle) Call(request, answer any, files ...syscall.Conn) error {
	if h.link == nil {
		return ErrDisconnected
	}
	err := h.link.Call(request, answer, files...)
	if errors.Is(err, os.ErrDeadlineExceeded) {
		h.Logger.Error("the process " + h.Name + " does not answer; replacing it")
		h.EndProcess(unix.SIGKILL)
	}
	if err != nil {
		h.Disconnect()
	}
	return err
}

// EndProcess sends a signal to the connected process and waits for its end.
func (h *Handle) EndProcess(signal unix.Signal) {
	if h.pidfd == nil || unix.PidfdSendSignal(int(h.pidfd.Fd()), signal, nil, 0) != nil {
		return
	}
	ended := []unix.PollFd{{Fd: int32(h.pidfd.Fd()), Events: unix.POLLIN}}
	for {
		if _, err := unix.Poll(ended, int(CallTimeout.Milliseconds())); !errors.Is(err, unix.EINTR) {
			return
		}
	}
}

// ReapChildren releases the started processes that have ended.
func (h *Handle) ReapChildren() {
	h.children = slices.DeleteFunc(h.children, func(child *os.Process) bool {
		if pid, _ := unix.Wait4(child.Pid, nil, unix.WNOHANG, nil); pid == 0 {
			return false
		}
		_ = child.Release()
		return true
	})
}

// AwaitEnd returns when the process or ctx ends, or after a few seconds. It may run beside other calls.
func (h *Handle) AwaitEnd(ctx context.Context) {
	ctx, cancel := context.WithTimeout(ctx, delay.Aligned(statusInterval))
	defer cancel()
	watch, err := Dial(h.Dir)
	if err != nil {
		delay.Sleep(ctx, checkInterval)
		return
	}
	defer watch.Close()
	defer context.AfterFunc(ctx, func() { _ = watch.CloseRead() })()
	_, _ = watch.Read(make([]byte, 1)) // the process sends nothing unasked
	if ctx.Err() == nil {
		time.Sleep(2 * pollInterval) // for its other sockets to close
	}
}
