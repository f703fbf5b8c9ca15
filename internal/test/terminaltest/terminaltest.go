// Package terminaltest opens pseudo terminals, for tests of commands that behave differently on one.
package terminaltest

import (
	"bytes"
	"errors"
	"fmt"
	"io"
	"os"
	"strings"
	"syscall"
	"testing"

	"golang.org/x/sys/unix"
)

// Open returns a terminal of a width, and its other end, which types. read closes it, and returns what was written to it.
func Open(t *testing.T, columns uint16) (out, outer *os.File, read func() string) {
	t.Helper()
	// Not by os.OpenFile, which would make it non-blocking and lose the end.
	fd, err := unix.Open("/dev/ptmx", unix.O_RDWR|unix.O_NOCTTY|unix.O_CLOEXEC, 0)
	if err != nil {
		t.Fatal(err)
	}
	outer = os.NewFile(uintptr(fd), "ptmx")
	t.Cleanup(func() { outer.Close() })
	number, err := unix.IoctlGetInt(fd, unix.TIOCGPTN)
	if err == nil {
		err = unix.IoctlSetPointerInt(fd, unix.TIOCSPTLCK, 0)
	}
	if err == nil {
		out, err = os.OpenFile(fmt.Sprintf("/dev/pts/%d", number), os.O_RDWR|unix.O_NOCTTY, 0)
	}
	if err == nil {
		err = unix.IoctlSetWinsize(fd, unix.TIOCSWINSZ, &unix.Winsize{Row: 24, Col: columns})
	}
	if err != nil {
		t.Fatal(err)
	}
	var written bytes.Buffer
	ended := make(chan error, 1) // the goroutine must not use t, because a test can end without calling read
	go func() {
		_, err := io.Copy(&written, outer)
		ended <- err
	}()
	return out, outer, func() string {
		out.Close()
		if err := <-ended; err != nil && !errors.Is(err, syscall.EIO) { // EIO: the other side has closed
			t.Error(err)
		}
		return strings.ReplaceAll(written.String(), "\r\n", "\n")
	}
}
