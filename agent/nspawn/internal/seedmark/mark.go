package seedmark

import (
	"context"
	"crypto/sha256"
	"encoding/json"
	"errors"
	"fmt"
	"io/fs"
	"math"
	"os"
	"path/filepath"
	"slices"
	"syscall"

	"github.com/muster-cloud/muster/internal/sys/replace"
)

type mark struct {
	Image string          `json:"image"`
	Trees map[string]tree `json:"trees"` // by their names in the volume
	// Clearing reports that the trees are being deleted, so that a missing one is no change.
	Clearing bool `json:"clearing,omitempty"`
}

// tree describes an entry with all that is below it.
type tree struct {
	Entries  int    `json:"entries"`
	Checksum string `json:"checksum"`
}

var errGrown = errors.New("it has more entries than before")

func describeTree(ctx context.Context, volume *os.Root, name string, limit int) (t tree, err error) {
	sum := sha256.New()
	err = walkTree(ctx, volume, name, func(path string, info fs.FileInfo) error {
		_, _ = fmt.Fprintf(sum, "%q %d %d\n", path, info.Sys().(*syscall.Stat_t).Ino, info.Mode())
		if !info.IsDir() {
			_, _ = fmt.Fprintln(sum, info.Size(), info.ModTime().UnixNano())
		}
		t.Entries++
		if t.Entries > limit {
			return errGrown
		}
		return nil
	})
	t.Checksum = fmt.Sprintf("%x", sum.Sum(nil))
	return t, err
}

// walkTree visits an entry and all that is below it, in the order of their names.
func walkTree(ctx context.Context, volume *os.Root, name string, visit func(string, fs.FileInfo) error) error {
	add := func(path string, _ fs.DirEntry, failure error) error {
		info, err := volume.Lstat(path)
		if err := errors.Join(failure, err, ctx.Err()); err != nil {
			return err
		}
		return visit(path, info)
	}
	if info, err := volume.Lstat(name); err != nil || !info.IsDir() { // WalkDir would follow a link
		return add(name, nil, err)
	}
	return fs.WalkDir(volume.FS(), name, add)
}

// topEntries leaves out one name, and what an empty file system has.
func topEntries(volume *os.Root, except string) ([]fs.DirEntry, error) {
	entries, err := fs.ReadDir(volume.FS(), ".")
	ignored := func(e fs.DirEntry) bool { return e.Name() == "lost+found" || e.Name() == except }
	return slices.DeleteFunc(entries, ignored), err
}

func (m mark) store(file string) error {
	text, _ := json.Marshal(m) // only texts and numbers
	dir := filepath.Dir(file)
	return errors.Join(os.MkdirAll(dir, 0o700), replace.File(file, text), replace.SyncDir(dir))
}

// Write stores in a file, and with the volume, that all content of a volume comes from an image.
func Write(ctx context.Context, file string, volume *os.Root, image string) error {
	entries, err := topEntries(volume, "")
	if err != nil || len(entries) == 0 {
		return err
	}
	m, err := newMark(ctx, volume, entries, image)
	if err != nil {
		return err
	}
	writeOrigin(ctx, volume, entries, image)
	return m.store(file)
}

func newMark(ctx context.Context, volume *os.Root, entries []fs.DirEntry, image string) (m mark, err error) {
	m = mark{Image: image, Trees: map[string]tree{}}
	for _, e := range entries {
		if m.Trees[e.Name()], err = describeTree(ctx, volume, e.Name(), math.MaxInt); err != nil {
			return mark{}, err
		}
	}
	return m, nil
}

// readMark returns the zero value if the file is missing or damaged.
func readMark(file string) (m mark) {
	if text, err := os.ReadFile(file); err != nil || json.Unmarshal(text, &m) != nil {
		return mark{}
	}
	return m
}

// matches reports whether the top entries of a volume are unchanged.
func (m mark) matches(ctx context.Context, volume *os.Root, entries []fs.DirEntry) bool {
	hasOtherEntries := len(entries) != len(m.Trees) && !m.Clearing
	if m.Image == "" || hasOtherEntries {
		return false
	}
	return !slices.ContainsFunc(entries, func(e fs.DirEntry) bool { return !m.hasUnchanged(ctx, volume, e.Name()) })
}

// hasUnchanged reports whether a top entry of a volume is in the mark, and nothing at or below it has changed.
func (m mark) hasUnchanged(ctx context.Context, volume *os.Root, name string) bool {
	before, isMarked := m.Trees[name]
	if !isMarked {
		return false
	}
	now, err := describeTree(ctx, volume, name, before.Entries)
	return err == nil && now == before
}

// ClearOutdated moves the content of a volume into its directory trash, if that content is unchanged and comes from
// another image. The caller deletes trash. After a crash, the next call continues.
func ClearOutdated(ctx context.Context, file string, volume *os.Root, image, trash string) error {
	m, o := readMark(file), readOrigin(volume)
	isCurrent := m.Image == image && !m.Clearing
	isUnknown := m.Image == "" && o.Image == ""
	needsNothing := isCurrent && o.Image == image
	if isUnknown || needsNothing {
		return nil
	}
	entries, err := topEntries(volume, trash)
	if err != nil {
		return err
	}
	switch isMarked := m.matches(ctx, volume, entries); {
	case isMarked && isCurrent: // an older agent has filled it
		writeOrigin(ctx, volume, entries, image)
		return nil
	case isMarked:
	case o.Image != image && o.matches(ctx, volume, entries):
		if m, err = newMark(ctx, volume, entries, o.Image); err != nil {
			return err
		}
	default:
		return ctx.Err()
	}
	m.Clearing = true
	if err := errors.Join(m.store(file), volume.MkdirAll(trash, 0o700)); err != nil {
		return err
	}
	for _, e := range entries {
		if err := volume.Rename(e.Name(), filepath.Join(trash, e.Name())); err != nil {
			return err
		}
	}
	return os.Remove(file)
}
