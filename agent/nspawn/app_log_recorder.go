package nspawn

import (
	"errors"
	"fmt"
	"os"
	"path/filepath"
	"sync"
	"time"

	"golang.org/x/sys/unix"

	"github.com/muster-cloud/muster/internal/applog"
	"github.com/muster-cloud/muster/model"
)

const (
	// pipeSize is the output that a replica can write while it has no supervisor. Then it waits for the next one.
	pipeSize = 1 << 20
	// lineWait is the silence after which a line is recorded without its line break.
	lineWait = time.Second
	// After eagerRounds in a second, small writes are collected for batchWait, which limits the supervisor's CPU time.
	eagerRounds = 100
	batchWait   = 10 * time.Millisecond
)

// recorder copies the standard output and error of a replica from two pipes to its own log and to the log of its app.
type recorder struct {
	console        *os.File
	stdout, stderr recordedPipe
}

type recordedPipe struct {
	fd       int // -1: lost
	log      *applog.Writer
	buffer   []byte
	lastRead time.Time
}

// newRecorder returns a recorder for the ends of two pipes. Its descriptors stay open until the supervisor exits.
func (a *attendant) newRecorder(fds [2]int) *recorder {
	spec, store := a.record.Spec, applog.Store{Dir: a.record.AppLogDir}
	source := applog.Source{
		Key:     spec.AppLog.Key,
		Release: spec.AppLog.Release,
		Replica: spec.AppLog.Replica,
		Service: model.ServiceID(spec.Name),
	}
	pipe := func(fd int, stream model.LogStream) recordedPipe {
		return recordedPipe{fd: fd, log: store.NewWriter(source, stream), buffer: make([]byte, 32<<10)}
	}
	console, _ := a.openLog() // the pipes have to be emptied even without it
	return &recorder{console, pipe(fds[0], model.Stdout), pipe(fds[1], model.Stderr)}
}

// createPipes sets the recorder, and returns the standard output and error for the process. These are open for reading
// too, so that the process gets no SIGPIPE when its supervisor is killed.
func (a *attendant) createPipes() (theirs [2]*os.File, err error) {
	var ours [2]int
	for i := range theirs {
		var ends [2]int // the end for writing stays open, or poll would report a hang-up without pause
		if err := unix.Pipe2(ends[:], unix.O_CLOEXEC|unix.O_NONBLOCK); err != nil {
			return theirs, err
		}
		_, _ = unix.FcntlInt(uintptr(ends[0]), unix.F_SETPIPE_SZ, pipeSize) // the default size works too
		fd, err := unix.Open(fmt.Sprintf("/proc/self/fd/%d", ends[0]), unix.O_RDWR|unix.O_CLOEXEC, 0)
		if err != nil {
			return theirs, err
		}
		var info unix.Stat_t
		if err := errors.Join(unix.Fstat(fd, &info), unix.Fchmod(fd, 0o666)); err != nil { // for /dev/stdout
			return theirs, err
		}
		ours[i] = ends[0]
		theirs[i] = os.NewFile(uintptr(fd), "output")
		a.state.Pipes[i] = info.Ino
	}
	a.recorder = a.newRecorder(ours)
	return theirs, nil
}

// adoptPipes sets the recorder to the pipes that an earlier supervisor has created, if it has.
func (a *attendant) adoptPipes() {
	if a.state.Pipes[0] == 0 {
		return
	}
	children, _ := a.record.Group.Processes() // usually the main process has the pipes
	pids := append([]int{a.state.Main.PID, a.record.Leader.PID}, children...)
	a.recorder = a.newRecorder([2]int{findPipe(pids, a.state.Pipes[0]), findPipe(pids, a.state.Pipes[1])})
}

// findPipe opens the pipe with an inode through a process that has it. It returns -1 if none has.
func findPipe(pids []int, inode uint64) int {
	for _, pid := range pids {
		links, _ := filepath.Glob(fmt.Sprintf("/proc/%d/fd/*", pid))
		for _, link := range links {
			// With O_PATH first, so that the process cannot substitute another file after the comparison.
			pinned, err := unix.Open(link, unix.O_PATH|unix.O_CLOEXEC, 0)
			if err != nil {
				continue
			}
			fd, own := -1, fmt.Sprintf("/proc/self/fd/%d", pinned)
			if target, _ := os.Readlink(own); target == fmt.Sprintf("pipe:[%d]", inode) {
				fd, _ = unix.Open(own, unix.O_RDWR|unix.O_NONBLOCK|unix.O_CLOEXEC, 0)
			}
			_ = unix.Close(pinned)
			if fd >= 0 {
				return fd
			}
		}
	}
	return -1
}

// start copies until the returned function is called, which also copies what is left. r may be nil.
func (r *recorder) start() (stop func()) {
	if r == nil {
		return func() {}
	}
	quit, _ := unix.Eventfd(0, unix.EFD_CLOEXEC) // a supervisor has few descriptors
	var copying sync.WaitGroup
	copying.Go(func() { r.copyUntil(quit) })
	return func() {
		_, _ = unix.Write(quit, []byte{1, 0, 0, 0, 0, 0, 0, 0})
		copying.Wait()
		for copied := 0; copied <= pipeSize && r.copyAvailable(); { // an orphan may never stop writing
			copied += len(r.stderr.buffer)
		}
		r.flushLines(0)
	}
}

func (r *recorder) copyUntil(quit int) {
	var fds []unix.PollFd
	for _, fd := range []int{quit, r.stdout.fd, r.stderr.fd} {
		fds = append(fds, unix.PollFd{Fd: int32(fd), Events: unix.POLLIN})
	}
	second := time.Now()
	for rounds := 0; fds[0].Revents == 0; rounds++ {
		timeout := -1
		if r.stdout.log.Buffered() || r.stderr.log.Buffered() {
			timeout = int(lineWait.Milliseconds())
		}
		_, _ = unix.Poll(fds, timeout) // a signal only causes another round
		more := r.copyAvailable()
		if time.Since(second) > time.Second {
			second = time.Now()
			rounds = 0
		}
		if !more {
			r.flushLines(lineWait)
			if rounds > eagerRounds {
				time.Sleep(batchWait)
			}
		}
	}
}

// copyAvailable reports whether standard error may have more. It reads that first and records it last, so that an
// error never appears before the output that preceded it.
func (r *recorder) copyAvailable() (more bool) {
	errorText := r.stderr.read()
	for range pipeSize / len(r.stdout.buffer) {
		text := r.stdout.read()
		r.recordText(&r.stdout, text)
		if len(text) < len(r.stdout.buffer) {
			break
		}
	}
	r.recordText(&r.stderr, errorText)
	return len(errorText) == len(r.stderr.buffer)
}

func (p *recordedPipe) read() []byte {
	n, _ := unix.Read(p.fd, p.buffer)
	return p.buffer[:max(n, 0)]
}

// recordText drops what a full disk refuses, so that the process continues.
func (r *recorder) recordText(p *recordedPipe, text []byte) {
	if len(text) > 0 {
		_, _ = r.console.Write(text)
		_, _ = p.log.Write(text)
		p.lastRead = time.Now()
	}
}

// flushLines records the unfinished line of each pipe that has been silent for some time.
func (r *recorder) flushLines(silence time.Duration) {
	for _, p := range []*recordedPipe{&r.stdout, &r.stderr} {
		if time.Since(p.lastRead) >= silence {
			_ = p.log.Flush()
		}
	}
}
