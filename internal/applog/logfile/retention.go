package logfile

import (
	"cmp"
	"encoding/json"
	"errors"
	"os"
	"path/filepath"
	"slices"
	"time"
)

const (
	// MinSize is the smallest useful limit in bytes.
	MinSize = 1 << 20
	// segmentsPerLimit is the number of segments into which a limit of size or age is divided.
	segmentsPerLimit = 10
	// LimitsFile has the Limits for all writers as JSON, in the directory of the Store.
	LimitsFile = "limits.json"
)

// Limits say how much output a node retains.
type Limits struct {
	App   int64         `json:"app"`   // bytes of one app; default 100 MiB
	Total int64         `json:"total"` // bytes of all apps; default 1 GiB
	Keep  time.Duration `json:"keep"`  // age of lines, which can be exceeded by a tenth; default 7 days
}

// WithDefaults returns the limits with defaults in place of zero values.
func (l Limits) WithDefaults() Limits {
	return Limits{cmp.Or(l.App, 100<<20), cmp.Or(l.Total, 1<<30), cmp.Or(l.Keep, 7*24*time.Hour)}
}

func (l Limits) segmentSize() int64 { return min(l.App, l.Total) / segmentsPerLimit }

// ReadLimits returns the stored limits, or the defaults.
func (s Store) ReadLimits() (l Limits) {
	if text, err := os.ReadFile(filepath.Join(s.Dir, LimitsFile)); err == nil {
		_ = json.Unmarshal(text, &l) // the agent repairs it
	}
	return l.WithDefaults()
}

// Trim applies the limits. At the limit of the node, the largest log loses lines, so that a noisy app cannot
// displace the few lines of a quiet one.
func (s Store) Trim(l Limits, now time.Time) error {
	entries, err := os.ReadDir(s.Dir)
	err = ignoreMissing(err)
	var logs []*logUsage
	var total int64
	for _, entry := range entries {
		if !entry.IsDir() {
			continue
		}
		log := &logUsage{dir: filepath.Join(s.Dir, entry.Name())}
		err = errors.Join(err, log.trim(l, now))
		logs = append(logs, log)
		total += log.size
	}
	for total > l.Total {
		largest := slices.MaxFunc(logs, func(a, b *logUsage) int { return cmp.Compare(a.size, b.size) })
		total -= largest.segments[0].Size
		err = errors.Join(err, largest.dropOldest())
	}
	return err
}

// logUsage is the disk space of one log.
type logUsage struct {
	dir      string
	segments []Segment
	size     int64
}

// trim measures a log, and applies the limits of one app. It leaves room for the newest segment to fill.
func (u *logUsage) trim(l Limits, now time.Time) error {
	lock, err := lockLog(u.dir)
	if err != nil {
		return ignoreMissing(err)
	}
	defer lock.Close()
	u.segments, err = ListSegments(u.dir)
	var growth int64
	for _, s := range u.segments {
		u.size += s.Size
		growth = max(l.segmentSize()-s.Size, 0)
	}
	for len(u.segments) > 0 && (u.size+growth > l.App || now.Sub(u.segments[0].Modified) > l.Keep) {
		err = errors.Join(err, u.dropOldest())
	}
	if len(u.segments) == 0 {
		_ = os.Remove(u.dir) // fails if it has other files
	}
	return err
}

func (u *logUsage) dropOldest() error {
	oldest := u.segments[0]
	u.segments = u.segments[1:]
	u.size -= oldest.Size
	return ignoreMissing(os.Remove(oldest.Path))
}
