package main

import (
	"os"
	"syscall"
	"time"
)

// output copies what processes write to a log. They get a pipe and not the file: a program that opens /dev/stdout
// would truncate the file, or lack the permission.
type output struct {
	from *os.File
	log  int
	done chan struct{}
}

// newOutput takes over the descriptor of a log, and returns the end of the pipe to write to.
func newOutput(log int) (*output, int, error) {
	var ends [2]int
	if err := syscall.Pipe2(ends[:], syscall.O_CLOEXEC); err != nil {
		return nil, -1, err
	}
	_ = syscall.SetNonblock(ends[0], true) // so that waiting needs no thread
	_ = syscall.Fchmod(ends[1], 0o666)
	o := &output{from: os.NewFile(uintptr(ends[0]), "output"), log: log, done: make(chan struct{})}
	go o.copy(ends[0]) // finish waits for it
	return o, ends[1], nil
}

func (o *output) copy(fd int) {
	defer close(o.done)
	buffer := make([]byte, 32<<10)
	for {
		n, err := o.from.Read(buffer)
		if err != nil {
			break
		}
		o.write(buffer[:n])
	}
	for range 64 { // more than a pipe holds; an orphan may never stop writing
		n, _ := syscall.Read(fd, buffer)
		if n <= 0 {
			return
		}
		o.write(buffer[:n])
	}
}

// write drops what a full disk refuses, so that the process continues.
func (o *output) write(b []byte) {
	for len(b) > 0 {
		n, err := syscall.Write(o.log, b)
		if err != nil && err != syscall.EINTR { //nolint:errorlint // a bare Errno
			return
		}
		b = b[max(n, 0):]
	}
}

// finish copies what has been written so far, and closes the pipe and the log.
func (o *output) finish() {
	if o == nil {
		return
	}
	_ = o.from.SetReadDeadline(time.Unix(1, 0))
	<-o.done
	_ = o.from.Close()
	_ = syscall.Close(o.log)
}
