package shim

import (
	"strconv"
	"time"

	"golang.org/x/sys/unix"

	"github.com/muster-cloud/muster/agent/internal/rawfile"
)

// BootTime returns CLOCK_BOOTTIME, which cannot be set, and advances while the host is suspended.
func BootTime() time.Duration {
	var now unix.Timespec
	_ = unix.ClockGettime(unix.CLOCK_BOOTTIME, &now) // fails only for an unknown clock
	return time.Duration(now.Nano())
}

// Deadline is the path of a file with a BootTime in nanoseconds.
type Deadline string

// Read returns the time, and whether there is one.
func (d Deadline) Read() (time.Duration, bool) {
	text, _ := rawfile.Read(string(d))
	nanoseconds, err := strconv.ParseInt(string(text), 10, 64)
	return time.Duration(nanoseconds), err == nil
}

// alarm waits by BootTime. Go's timers stand still while the host is suspended.
type alarm struct{ timer, quit int }

func openAlarm() (a alarm) {
	a.timer, _ = unix.TimerfdCreate(unix.CLOCK_BOOTTIME, unix.TFD_CLOEXEC) // without it, await relies on its timeout
	a.quit, _ = unix.Eventfd(0, unix.EFD_CLOEXEC)                          // a supervisor has few descriptors
	return a
}

// await returns true at a time, and false as soon as cancel was called.
func (a alarm) await(at time.Duration) bool {
	when := unix.ItimerSpec{Value: unix.NsecToTimespec(int64(max(at, 1)))}
	_ = unix.TimerfdSettime(a.timer, unix.TFD_TIMER_ABSTIME, &when, nil)
	return awaitReadable(max(at-BootTime(), 0), FD(a.quit), FD(a.timer)) != FD(a.quit)
}

func (a alarm) cancel() { _, _ = unix.Write(a.quit, []byte{1, 0, 0, 0, 0, 0, 0, 0}) }

func (a alarm) close() {
	_ = unix.Close(a.timer)
	_ = unix.Close(a.quit)
}
