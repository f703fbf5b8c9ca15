package machine

import (
	"os"
	"path/filepath"
	"strconv"
	"time"

	"github.com/muster-cloud/muster/agent/internal/shim"
	"github.com/muster-cloud/muster/internal/sys/replace"
)

// deadlineRoot has the times at which supervisors have to act without the agent. They are in memory, so that a full
// disk does not affect them, and they end with the boot by whose clock they count.
const deadlineRoot = "/run/muster-agent/deadlines"

// The kinds of deadlines, as suffixes of their files.
const (
	LeaseEnd = ".lease"
	PauseEnd = ".pause"
)

// DeadlinesOf returns the directory of the deadlines that belong to a state directory.
func DeadlinesOf(state string) string { return filepath.Join(deadlineRoot, state) }

// DeadlineFile returns the file of the deadline LeaseEnd or PauseEnd.
func (m Machine) DeadlineFile(kind string) shim.Deadline {
	return shim.Deadline(filepath.Join(DeadlinesOf(m.State), m.Name+kind))
}

// Deadline returns a deadline by shim.BootTime, and whether there is one.
func (m Machine) Deadline(kind string) (time.Duration, bool) { return m.DeadlineFile(kind).Read() }

// SetDeadline stores a deadline for the supervisor, as the time since the host's boot.
func (m Machine) SetDeadline(kind string, at time.Duration) error {
	path := filepath.Join(DeadlinesOf(m.State), m.Name+kind)
	if err := os.MkdirAll(filepath.Dir(path), 0o700); err != nil {
		return err
	}
	return replace.Unsynced(path, strconv.AppendInt(nil, int64(at), 10))
}

// DropDeadline removes a deadline.
func (m Machine) DropDeadline(kind string) error { return RemoveIfExists(string(m.DeadlineFile(kind))) }
