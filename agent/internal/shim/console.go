package shim

import (
	"errors"
	"os"
	"os/signal"
	"time"

	"golang.org/x/sys/unix"

	"github.com/muster-cloud/muster/agent/internal/smallheap"
)

// A console log is cut when it has more than ConsoleLimit bytes. At least the last ConsoleKeep bytes are retained.
const (
	ConsoleLimit = 1 << 20
	ConsoleKeep  = 256 << 10
	// consoleGrain is the unit of cuts. It is a multiple of the block size of every file system.
	consoleGrain = 128 << 10
	// consoleFile is the length, including holes, at which the file is rewritten.
	consoleFile = 1 << 40
	// consolePause is the minimum time between two checks of a log.
	consolePause = 20 * time.Millisecond
	// consolePoll is the time between checks if the kernel does not report writes.
	consolePoll = time.Second
	dnModify    = 2 // DN_MODIFY of fcntl.h
)

// Span says which part of a console's output is in console.log. It is stored in console.json. Without that, console.log
// has all output.
type Span struct {
	Base    int64 `json:"base"`    // offset of the file's first byte
	Start   int64 `json:"start"`   // first offset that is retained; before it, the file has a hole
	Cutting bool  `json:"cutting"` // the file is being rewritten
}

// Span reads the stored span. If that is damaged, as after a power failure, it counts as missing.
func (d Dir) Span() (s Span) {
	if d.read("console.json", &s) != nil {
		return Span{}
	}
	return s
}

// Bound drops the oldest output if the console log is too long. Writers continue to append to the same open file, so
// Bound makes a hole at its beginning: retained output is neither moved nor lost, and offsets stay valid. Calls must
// not overlap.
func (d Dir) Bound() error {
	f, err := os.OpenFile(d.path("console.log"), os.O_RDWR|os.O_APPEND, 0)
	if err != nil {
		return err
	}
	defer f.Close()
	info, err := f.Stat()
	if err != nil {
		return err
	}
	s, size := d.Span(), info.Size()
	if s.Cutting { // the supervisor was killed while it rewrote the file
		s.Cutting = false
		if err := d.setSpan(s); err != nil {
			return err
		}
	}
	if s.Base+size-s.Start <= ConsoleLimit {
		return nil
	}
	hole := (size - ConsoleKeep) / consoleGrain * consoleGrain
	if size > consoleFile {
		return d.beginAnew(f, s, size)
	}
	before := s
	s.Start = s.Base + hole
	// Before making the hole, because readers check the span again after reading. On a full disk this fails, but there
	// the hole is needed even more.
	unwritten := d.setSpan(s)
	err = unix.Fallocate(int(f.Fd()), unix.FALLOC_FL_PUNCH_HOLE|unix.FALLOC_FL_KEEP_SIZE, 0, hole)
	if errors.Is(err, unix.EOPNOTSUPP) {
		return d.beginAnew(f, before, size)
	}
	return errors.Join(unwritten, err)
}

// beginAnew rewrites a file that cannot have a hole, or is too long, with only its end. Output written at the same
// moment can be lost.
func (d Dir) beginAnew(f *os.File, s Span, size int64) error {
	end := make([]byte, ConsoleKeep)
	if _, err := f.ReadAt(end, size-ConsoleKeep); err != nil {
		return err
	}
	s.Base += size - ConsoleKeep
	s.Start, s.Cutting = s.Base, true
	if err := d.setSpan(s); err != nil {
		return err
	}
	if err := f.Truncate(0); err != nil {
		return err
	}
	if _, err := f.Write(end); err != nil {
		return err
	}
	s.Cutting = false
	return d.setSpan(s)
}

func (d Dir) setSpan(s Span) error { return d.replace("console.json", s) }

// KeepBound limits the console log soon after each write, until the returned function is called. The kernel reports
// writes by a signal. Inotify is no alternative: a user may have 128 instances of it, and machines must not use them
// up.
func (d Dir) KeepBound() (stop func()) {
	told := make(chan os.Signal, 1)
	signal.Notify(told, Wake)
	dir, _ := unix.Open(string(d), unix.O_DIRECTORY|unix.O_CLOEXEC, 0) // without it, consolePoll applies
	_, _ = unix.FcntlInt(uintptr(dir), unix.F_SETOWN, os.Getpid())
	_, _ = unix.FcntlInt(uintptr(dir), unix.F_SETSIG, int(Wake))
	return runUntilStopped(func(quit <-chan struct{}) {
		defer signal.Stop(told)
		defer unix.Close(dir)
		for heap := new(smallheap.Trimmer); ; heap.Trim() {
			var retry <-chan time.Time
			// Request one notification, before the check, so that no write is missed.
			_, deaf := unix.FcntlInt(uintptr(dir), unix.F_NOTIFY, dnModify)
			if err := d.Bound(); err != nil || deaf != nil {
				retry = time.After(consolePoll)
			}
			if !sleep(consolePause, quit) {
				return
			}
			select {
			case <-quit:
				return
			case <-told:
			case <-retry:
			}
		}
	})
}
