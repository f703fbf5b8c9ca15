package nspawn

import (
	"errors"
	"io"
	"io/fs"
	"os"
	"os/signal"
	"regexp"
	"strings"
	"time"

	"golang.org/x/sys/unix"

	"github.com/muster-cloud/muster/agent/driver"
	"github.com/muster-cloud/muster/model"
)

// A console log is cut when it has more than consoleLimit bytes. At least the last consoleKeep bytes are retained.
const (
	consoleLimit = 1 << 20
	consoleKeep  = driver.LogKept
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

var execFailure = regexp.MustCompile(`execv\(.*\) failed: .*`)

// leaderKilled matches the message with which systemd-nspawn exits after a signal has ended process 1.
var leaderKilled = regexp.MustCompile(`Container \S+ terminated by signal ([A-Z0-9]+)\.$`)

// leaderSignal returns the signal that ended process 1 according to the console's output, or 0.
func leaderSignal(output string) unix.Signal {
	if found := leaderKilled.FindStringSubmatch(lastLine(output)); found != nil {
		return unix.SignalNum("SIG" + found[1])
	}
	return 0
}

// span says which part of a console's output is in console.log. It is stored in console.json. Without that, console.log
// has all output.
type span struct {
	Base    int64 `json:"base"`    // offset of the file's first byte
	Start   int64 `json:"start"`   // first offset that is retained; before it, the file has a hole
	Cutting bool  `json:"cutting"` // the file is being rewritten
}

// span reads the stored span. If that is damaged, as after a power failure, it counts as missing.
func (m machine) span() (s span) {
	if m.read("console.json", &s) != nil {
		return span{}
	}
	return s
}

func (m machine) setSpan(s span) error { return m.replace("console.json", s) }

// bound drops the oldest output if the console log is too long. Writers continue to append to the same open file, so
// bound makes a hole at its beginning: retained output is neither moved nor lost, and offsets stay valid. Calls must
// not overlap.
func (m machine) bound() error {
	f, err := os.OpenFile(m.path("console.log"), os.O_RDWR|os.O_APPEND, 0)
	if err != nil {
		return err
	}
	defer f.Close()
	info, err := f.Stat()
	if err != nil {
		return err
	}
	s, size := m.span(), info.Size()
	if s.Cutting { // the supervisor was killed while it rewrote the file
		s.Cutting = false
		if err := m.setSpan(s); err != nil {
			return err
		}
	}
	if s.Base+size-s.Start <= consoleLimit {
		return nil
	}
	hole := (size - consoleKeep) / consoleGrain * consoleGrain
	if size > consoleFile {
		return m.beginAnew(f, s, size)
	}
	before := s
	s.Start = s.Base + hole
	// Before making the hole, because readers check the span again after reading. On a full disk this fails, but there
	// the hole is needed even more.
	unwritten := m.setSpan(s)
	err = unix.Fallocate(int(f.Fd()), unix.FALLOC_FL_PUNCH_HOLE|unix.FALLOC_FL_KEEP_SIZE, 0, hole)
	if errors.Is(err, unix.EOPNOTSUPP) {
		return m.beginAnew(f, before, size)
	}
	return errors.Join(unwritten, err)
}

// beginAnew rewrites a file that cannot have a hole, or is too long, with only its end. Output written at the same
// moment can be lost.
func (m machine) beginAnew(f *os.File, s span, size int64) error {
	end := make([]byte, consoleKeep)
	if _, err := f.ReadAt(end, size-consoleKeep); err != nil {
		return err
	}
	s.Base += size - consoleKeep
	s.Start, s.Cutting = s.Base, true
	if err := m.setSpan(s); err != nil {
		return err
	}
	if err := f.Truncate(0); err != nil {
		return err
	}
	if _, err := f.Write(end); err != nil {
		return err
	}
	s.Cutting = false
	return m.setSpan(s)
}

// keepBound limits the console log soon after each write, until the returned function is called. The kernel reports
// writes by a signal. Inotify is no alternative: a user may have 128 instances of it, and machines must not use them
// up.
func (m machine) keepBound() (stop func()) {
	quit, done := make(chan struct{}), make(chan struct{})
	go func() {
		defer close(done)
		told := make(chan os.Signal, 1)
		signal.Notify(told, unix.SIGIO)
		defer signal.Stop(told)
		dir, err := os.Open(m.dir())
		if err == nil {
			defer dir.Close() // before signal.Stop, so that no more signals are sent
			_, _ = unix.FcntlInt(dir.Fd(), unix.F_SETOWN, os.Getpid())
		}
		for {
			// Request one notification, before the check, so that no write is missed. If that fails, consolePoll
			// applies.
			_, _ = unix.FcntlInt(dir.Fd(), unix.F_NOTIFY, dnModify)
			_ = m.bound() // the next round retries
			select {
			case <-quit:
				return
			case <-time.After(consolePause):
			}
			select {
			case <-quit:
				return
			case <-told:
			case <-time.After(consolePoll):
			}
		}
	}()
	return func() {
		close(quit)
		<-done
	}
}

// output returns the end of the console log, as in driver.Status.
func (m machine) output() (string, error) {
	f, err := os.Open(m.path("console.log"))
	if errors.Is(err, fs.ErrNotExist) {
		return "", nil
	}
	if err != nil {
		return "", err
	}
	defer f.Close()
	info, err := f.Stat()
	if err != nil {
		return "", err
	}
	end := io.NewSectionReader(f, max(0, info.Size()-driver.OutputLimit), driver.OutputLimit)
	text, err := io.ReadAll(end)
	return model.Storable(string(text), driver.OutputLimit), err
}

// lastLine returns the last line that is not blank.
func lastLine(output string) string {
	lines := strings.Split(strings.TrimSpace(output), "\n")
	return strings.TrimSpace(lines[len(lines)-1])
}
