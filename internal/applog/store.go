package applog

import (
	"errors"
	"fmt"
	"io/fs"
	"os"
	"path/filepath"
	"strconv"
	"strings"
	"syscall"
	"time"
)

// lockPatience limits the wait for a log's lock. Its holder may be frozen for a backup, which must not stop the other
// replicas. Without the lock, lines can be out of order.
const lockPatience = time.Second

// Store has the logs of a node. It is safe for concurrent use, also by several processes.
type Store struct{ Dir string }

// segment is a file of a log.
type segment struct {
	path       string
	base, size int64
	modified   time.Time
}

func (s segment) end() int64 { return s.base + s.size }

func segmentAt(dir string, base int64) segment {
	return segment{path: filepath.Join(dir, fmt.Sprintf("%019d.log", base)), base: base}
}

// listSegments returns the segments of a log, oldest first. A log that does not exist has none.
func listSegments(dir string) ([]segment, error) {
	entries, err := os.ReadDir(dir)
	var segments []segment
	for _, entry := range entries {
		base, foreign := strconv.ParseInt(strings.TrimSuffix(entry.Name(), ".log"), 10, 64)
		if info, deleted := entry.Info(); foreign == nil && deleted == nil {
			segments = append(segments, segment{filepath.Join(dir, entry.Name()), base, info.Size(), info.ModTime()})
		}
	}
	return segments, ignoreMissing(err)
}

func ignoreMissing(err error) error {
	if errors.Is(err, fs.ErrNotExist) {
		return nil
	}
	return err
}

// lockLog excludes other writers of a log, until the result is closed.
func lockLog(dir string) (*os.File, error) {
	f, err := os.Open(dir)
	if err != nil {
		return nil, err
	}
	for deadline := time.Now().Add(lockPatience); ; time.Sleep(time.Millisecond) {
		err := syscall.Flock(int(f.Fd()), syscall.LOCK_EX|syscall.LOCK_NB)
		if !errors.Is(err, syscall.EWOULDBLOCK) || time.Now().After(deadline) {
			return f, nil
		}
	}
}
