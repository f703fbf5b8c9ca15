package nspawn

import (
	"errors"
	"io/fs"
	"os"
	"path/filepath"
	"strconv"
	"time"

	"github.com/muster-cloud/muster/agent/internal/shim"
)

// deadlineRoot has the times at which supervisors have to act without the agent. They are in memory, so that a full
// disk does not affect them, and they end with the boot by whose clock they count.
const deadlineRoot = "/run/muster-agent/deadlines"

// The kinds of deadlines, as suffixes of their files.
const (
	leaseEnd = ".lease"
	pauseEnd = ".pause"
)

func deadlinesOf(state string) string { return filepath.Join(deadlineRoot, state) }

func (m machine) deadlineFile(kind string) shim.Deadline {
	return shim.Deadline(filepath.Join(deadlinesOf(m.state), m.name+kind))
}

// deadline returns a deadline by shim.BootTime, and whether there is one.
func (m machine) deadline(kind string) (time.Duration, bool) { return m.deadlineFile(kind).Read() }

func (m machine) setDeadline(kind string, at time.Duration) error {
	path := filepath.Join(deadlinesOf(m.state), m.name+kind)
	if err := os.MkdirAll(filepath.Dir(path), 0o700); err != nil {
		return err
	}
	if err := os.WriteFile(path+".new", strconv.AppendInt(nil, int64(at), 10), 0o600); err != nil {
		return err
	}
	return os.Rename(path+".new", path)
}

func (m machine) dropDeadline(kind string) error {
	if err := os.Remove(filepath.Join(deadlinesOf(m.state), m.name+kind)); !errors.Is(err, fs.ErrNotExist) {
		return err
	}
	return nil
}
