package logfile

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

// Segment is a file of a log.
type Segment struct {
	Path       string
	Base, Size int64 // position of its first byte in the log; length in bytes
	Modified   time.Time
}

// End returns the position after its last byte.
func (s Segment) End() int64 { return s.Base + s.Size }

func segmentAt(dir string, base int64) Segment {
	return Segment{Path: filepath.Join(dir, fmt.Sprintf("%019d.log", base)), Base: base}
}

// ListSegments returns the segments of a log, oldest first. A log that does not exist has none.
func ListSegments(dir string) ([]Segment, error) {
	entries, err := os.ReadDir(dir)
	var segments []Segment
	for _, entry := range entries {
		base, foreign := strconv.ParseInt(strings.TrimSuffix(entry.Name(), ".log"), 10, 64)
		if info, deleted := entry.Info(); foreign == nil && deleted == nil {
			segments = append(segments, Segment{filepath.Join(dir, entry.Name()), base, info.Size(), info.ModTime()})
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
