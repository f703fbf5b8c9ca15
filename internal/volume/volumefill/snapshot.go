package volumefill

import (
	"context"
	"crypto/sha256"
	"errors"
	"fmt"
	"io"
	"io/fs"
	"math"
	"os"
	"path"
	"path/filepath"
	"slices"
	"time"

	"github.com/muster-cloud/muster/internal/volume/filemeta"
)

const (
	// maxStamped is the number of entries up to which a node sums up the live files.
	maxStamped = 2000
	// A comparison reads at most maxComparedBytes, so that a command starts quickly. A question to the node counts as
	// questionCost.
	maxComparedBytes = 256 << 20
	questionCost     = 8 << 20
)

// stamp returns a text that changes with each write to the live files, or "" if these are too many.
func (v *volume) stamp() string {
	sum := sha256.New()
	queue := []string{v.top}
	for k := 0; k < len(queue); k++ {
		info, err := v.Lstat(queue[k])
		if err != nil {
			continue
		}
		_, _ = fmt.Fprintln(sum, queue[k], info.Size(), filemeta.ChangeTime(info))
		if !info.IsDir() {
			continue
		}
		names, err := v.readNames(queue[k], maxStamped)
		if err != nil && !errors.Is(err, io.EOF) || len(queue)+len(names) > maxStamped {
			return ""
		}
		for _, name := range slices.Sorted(slices.Values(names)) {
			queue = append(queue, path.Join(queue[k], name))
		}
	}
	return fmt.Sprintf("%.16x", sum.Sum(nil))
}

// Snapshot describes a volume at one moment.
type Snapshot struct {
	remote remote
	state  state
}

// TakeSnapshot asks the node of a volume. UNAVAILABLE: it cannot tell.
func TakeSnapshot(ctx context.Context, server Inspector, volume string) (*Snapshot, error) {
	s := &Snapshot{remote: remote{server, volume}}
	if err := s.remote.ask(ctx, nil, &s.state); err != nil {
		return nil, err
	}
	return s, nil
}

// IsBlank reports whether the volume has no files yet.
func (s *Snapshot) IsBlank() bool { return s.state.isBlank() }

// IsWritten reports whether services have written to the volume.
func (s *Snapshot) IsWritten() bool { return s.state.isWritten() }

// IsSame reports whether it is certain that nothing was written since an earlier snapshot, which may be nil.
func (s *Snapshot) IsSame(earlier *Snapshot) bool {
	return earlier != nil && s.state.Stamp != "" && s.state.Stamp == earlier.state.Stamp
}

// FindUnsent returns a path, relative to a local file or directory, whose local state has not reached the volume, or
// "". It trusts size and time of a file only if its inode has not changed since sentAt, which may be zero.
func (s *Snapshot) FindUnsent(ctx context.Context, source string, sentAt time.Time) (found string) {
	root, err := filepath.EvalSymlinks(source)
	if err != nil {
		return ""
	}
	c := comparison{Snapshot: s, sentAt: sentAt, budget: maxComparedBytes}
	seen := map[string]bool{}
	_ = filepath.Walk(root, func(file string, info fs.FileInfo, err error) error { // it returns no error
		name, _ := filepath.Rel(root, file) // it is below root
		seen[name] = true
		if err == nil && c.isUnsent(ctx, file, name, info) {
			found = name
		}
		if found != "" || ctx.Err() != nil {
			return fs.SkipAll
		}
		return nil
	})
	if found != "" || s.IsWritten() {
		return found
	}
	for _, name := range sortedPaths(s.state.Record.Entries) {
		if s.state.Record.Entries[name].Tracked && !seen[name] {
			return name
		}
	}
	return ""
}

// IsUnsent is FindUnsent for one local file, which has a name relative to its source. It reads a file of any size.
func (s *Snapshot) IsUnsent(ctx context.Context, file, name string, sentAt time.Time) bool {
	info, err := os.Lstat(file)
	c := comparison{Snapshot: s, sentAt: sentAt, budget: math.MaxInt64}
	return err == nil && c.isUnsent(ctx, file, name, info)
}

// IsAsSent reports whether it is certain that no service has changed a file, whose name is relative to its source.
func (s *Snapshot) IsAsSent(ctx context.Context, name string) bool {
	sent := s.state.Record.Entries[name]
	live, err := s.remote.readLive(ctx, question{name: sent.Size})
	return err == nil && live[name].Content == sent.Content
}

// Lacks reports whether it is certain that the volume has nothing under a name, which is relative to its source.
func (s *Snapshot) Lacks(ctx context.Context, name string) bool {
	live, err := s.remote.readLive(ctx, question{name: 0})
	return err == nil && live[name].Content == ""
}

// comparison is one run of FindUnsent or IsUnsent.
type comparison struct {
	*Snapshot
	sentAt time.Time
	budget int64 // bytes
}

func (c *comparison) isUnsent(ctx context.Context, file, name string, info fs.FileInfo) bool {
	sent := c.state.Record.Entries[name]
	if info.Mode().Type() == fs.ModeSymlink {
		target, _ := os.Readlink(file)
		return sent.Content != linkPrefix+target
	}
	if !info.Mode().IsRegular() {
		return false
	}
	seemsSent := sent.isFile() && sent.Size == info.Size() && !filemeta.ChangeTime(info).After(c.sentAt)
	if seemsSent && info.ModTime().Equal(sent.Time) {
		return false
	}
	if info.Size() > c.budget {
		return !seemsSent
	}
	c.budget -= info.Size()
	local, err := readLocalEntry(file, info)
	if err != nil || local.Content == sent.Content {
		return err != nil && !seemsSent
	}
	if c.budget -= questionCost; c.budget < 0 {
		return true
	}
	live, err := c.remote.readLive(ctx, question{name: local.Size}) // it may have been copied from there
	return err != nil || live[name].Content != local.Content
}
