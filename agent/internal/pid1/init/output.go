package main

import (
	"errors"
	"io"
	"os"
	"sync"
	"syscall"
)

// output copies what processes write to a log. They get a pipe and not the file: a program that opens /dev/stdout
// would truncate the file, or lack the permission.
type output struct {
	mu     sync.Mutex // held from a read until its write
	from   int        // -1: closed
	log    int
	caller int // gets a copy; 0: none
	buffer []byte
}

// newOutput takes over the descriptor of a log, and returns the end of the pipe to write to.
func newOutput(log int) (*output, int, error) {
	var ends [2]int
	if err := syscall.Pipe2(ends[:], syscall.O_CLOEXEC); err != nil {
		return nil, -1, err
	}
	_ = syscall.Fchmod(ends[1], 0o666)
	return startOutput(ends[0], log), ends[1], nil
}

// startOutput copies until the last writer has closed its end, which may be a child that outlives its parent. Then it
// closes both descriptors.
func startOutput(from, log int) *output {
	_ = syscall.SetNonblock(from, true) // so that waiting needs no thread
	o := &output{from: from, log: log, buffer: make([]byte, 32<<10)}
	file := os.NewFile(uintptr(from), "output")
	raw, _ := file.SyscallConn() // fails only for a nil file
	go func() {
		_ = raw.Read(func(uintptr) bool {
			err := o.copyOnce()
			for err == nil {
				err = o.copyOnce()
			}
			return !errors.Is(err, syscall.EAGAIN)
		})
		o.mu.Lock()
		defer o.mu.Unlock()
		o.from = -1
		_ = file.Close()
		_ = syscall.Close(log)
		o.dropCaller()
	}()
	return o
}

// addCaller takes over a descriptor that gets a copy of everything. Call it before anything is written.
func (o *output) addCaller(fd int) {
	o.mu.Lock()
	defer o.mu.Unlock()
	o.caller = fd
}

func (o *output) dropCaller() {
	if o.caller != 0 {
		_ = syscall.Close(o.caller)
		o.caller = 0
	}
}

func (o *output) copyOnce() error {
	o.mu.Lock()
	defer o.mu.Unlock()
	n, err := syscall.Read(o.from, o.buffer)
	if n == 0 {
		return io.EOF
	}
	text := o.buffer[:max(n, 0)]
	writeAll(o.log, text) // what a full disk refuses is dropped, so that the process continues
	if o.caller != 0 && !writeAll(o.caller, text) {
		o.dropCaller()
	}
	return err
}

// writeAll reports whether a descriptor has taken all bytes.
func writeAll(fd int, b []byte) bool {
	for len(b) > 0 {
		n, err := syscall.Write(fd, b)
		if err != nil && err != syscall.EINTR {
			return false
		}
		b = b[max(n, 0):]
	}
	return true
}

// flush copies what has been written so far.
func (o *output) flush() {
	for range 64 { // more than a pipe holds; an orphan may never stop writing
		if o == nil || o.copyOnce() != nil {
			return
		}
	}
}

func isPipe(fd int) bool {
	var info syscall.Stat_t
	return syscall.Fstat(fd, &info) == nil && info.Mode&syscall.S_IFMT == syscall.S_IFIFO
}
