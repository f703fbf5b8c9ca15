// Package rawfile reads small files in four system calls. os.ReadFile takes ten, because it offers each file to Go's
// poller, and an agent reads hundreds of records and counters in each interval.
package rawfile

import (
	"errors"
	"io/fs"
	"syscall"
)

// Open opens a file for reading. The caller closes the descriptor.
func Open(path string) (int, error) {
	for {
		fd, err := syscall.Open(path, syscall.O_RDONLY|syscall.O_CLOEXEC, 0)
		if err == nil {
			return fd, nil
		}
		if !errors.Is(err, syscall.EINTR) {
			return -1, &fs.PathError{Op: "open", Path: path, Err: err}
		}
	}
}

// Read has the results of os.ReadFile.
func Read(path string) ([]byte, error) {
	fd, err := Open(path)
	if err != nil {
		return nil, err
	}
	defer syscall.Close(fd)
	var text []byte
	var part [2048]byte
	for {
		n, err := syscall.Read(fd, part[:])
		switch {
		case errors.Is(err, syscall.EINTR):
		case err != nil:
			return nil, &fs.PathError{Op: "read", Path: path, Err: err}
		case n == 0:
			return text, nil
		default:
			text = append(text, part[:n]...)
		}
	}
}
