package nspawn

import (
	"bytes"
	"context"
	"errors"
	"io"
	"io/fs"
	"os"

	"golang.org/x/sys/unix"

	"github.com/muster-cloud/muster/agent/driver"
	"github.com/muster-cloud/muster/agent/internal/shim"
	"github.com/muster-cloud/muster/agent/nspawn/internal/machine"
)

// ReadLog implements driver.Logs on the machine's console log.
func (d *Driver) ReadLog(_ context.Context, name string, r driver.LogRead) (driver.LogPart, error) {
	m := d.machine(name)
	return readLog(m, r, func() (bool, error) {
		status, _, err := observe(m)
		return status.State == driver.Exited, err
	})
}

// readLog reads a part of the log. exited reports whether the writer has ended.
func readLog(m machine.Machine, r driver.LogRead, exited func() (bool, error)) (driver.LogPart, error) {
	part, err := readConsole(m, r)
	if err != nil || len(part.Data) > 0 {
		return part, err
	}
	if ended, err := exited(); err != nil || !ended {
		return part, err
	}
	// The writer may have added output before it ended.
	part, err = readConsole(m, driver.LogRead{Offset: part.Offset, Limit: r.Limit})
	part.Ended = len(part.Data) == 0
	return part, err
}

// readConsole reads a part of the log. If the supervisor drops or moves output meanwhile, it reads again.
func readConsole(m machine.Machine, r driver.LogRead) (driver.LogPart, error) {
	for range 10 {
		before := m.Files().Span()
		part, err := readSpan(m, before, r)
		after := m.Files().Span()
		if err != nil || before == after && !before.Cutting {
			return part, err
		}
		if after.Base == before.Base && !before.Cutting && !after.Cutting && part.Offset >= after.Start {
			return part, nil
		}
	}
	// The log changes too fast: the caller has to retry.
	return driver.LogPart{Offset: max(r.Offset, 0), End: max(r.Offset, 0)}, nil
}

func readSpan(m machine.Machine, s shim.Span, r driver.LogRead) (part driver.LogPart, err error) {
	f, err := os.Open(m.Path("console.log"))
	if errors.Is(err, fs.ErrNotExist) {
		return driver.LogPart{}, nil
	}
	if err != nil {
		return part, err
	}
	defer f.Close()
	info, err := f.Stat()
	if err != nil {
		return part, err
	}
	// After a power failure, the hole can be larger than recorded.
	if data, err := f.Seek(0, unix.SEEK_DATA); err == nil {
		s.Start = max(s.Start, s.Base+data)
	}
	end := s.Base + info.Size()
	part.FirstGeneration = m.ConsoleStart().FirstGeneration
	part.Offset, part.End = min(max(r.Offset, s.Start), end), end
	if r.Offset < 0 {
		if part.Offset, err = tail(f, s, end, r.Tail); err != nil {
			return part, err
		}
	}
	part.Data, err = io.ReadAll(io.NewSectionReader(f, part.Offset-s.Base, min(int64(r.Limit), end-part.Offset)))
	return part, err
}

// tail returns the offset at which the last lines begin, or that of the first complete line that is retained.
func tail(f *os.File, s shim.Span, end int64, lines int) (int64, error) {
	begin := max(s.Start, end-shim.ConsoleLimit)
	text := make([]byte, end-begin)
	n, err := f.ReadAt(text, begin-s.Base)
	if err != nil && !errors.Is(err, io.EOF) {
		return 0, err
	}
	text = text[:n]
	first := 0
	if begin > 0 { // most likely in the middle of a line
		first = bytes.IndexByte(text, '\n') + 1
	}
	if lines < 0 {
		return begin + int64(first), nil
	}
	at := len(text)
	for range lines {
		if at <= first {
			return begin + int64(first), nil
		}
		at = bytes.LastIndexByte(text[:at-1], '\n') + 1
	}
	return begin + int64(max(at, first)), nil
}
