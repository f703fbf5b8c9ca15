package nspawn

import (
	"context"
	"errors"
	"fmt"
	"io"
	"io/fs"
	"os"
	"path/filepath"
	"time"

	"golang.org/x/sys/unix"

	"github.com/muster-cloud/muster/agent/driver"
	"github.com/muster-cloud/muster/agent/nspawn/internal/machine"
	"github.com/muster-cloud/muster/internal/sys/delay"
)

const (
	// While a disk is measured, the walk is active a tenth of the time: each part is followed by a pause of this many
	// times its duration.
	walkRest = 9
	// walkLinks is the maximum number of files with hard links to remember, so that each is counted once.
	walkLinks = 100_000
)

// DiskUsage returns the size of a machine's own disk on the host, in bytes. For a disk with a limit it asks the file
// system, which answers at once. For others it adds up the files, slowly.
func (d *Driver) DiskUsage(ctx context.Context, name string) (int64, error) {
	if !isName(name) {
		return 0, fmt.Errorf("%w: %.80q", driver.ErrNotFound, name)
	}
	m := d.machine(name)
	r, err := m.Record()
	if errors.Is(err, fs.ErrNotExist) {
		return 0, fmt.Errorf("%w: %s", driver.ErrNotFound, name)
	}
	if err != nil {
		return 0, err
	}
	if r.Spec.Root != nil {
		return usedBelow(ctx, r.Root)
	}
	if r.Spec.DiskLimitMB > 0 {
		return limitedUsage(m, r)
	}
	return usedBelow(ctx, filepath.Join(r.Disk, "upper"))
}

// usedBelow returns the bytes that the files below a directory take. It ignores files that disappear meanwhile.
func usedBelow(ctx context.Context, dir string) (int64, error) {
	fd, err := unix.Open(dir, unix.O_RDONLY|unix.O_DIRECTORY|unix.O_NOFOLLOW|unix.O_CLOEXEC, 0)
	if err != nil {
		return 0, &fs.PathError{Op: "open", Path: dir, Err: err}
	}
	w := &walk{linked: map[uint64]struct{}{}, began: time.Now()}
	err = w.over(ctx, os.NewFile(uintptr(fd), dir), 0)
	return w.bytes, err
}

// walk adds up the size of files.
type walk struct {
	bytes  int64
	device uint64 // file system of the directory: others, mounted in it, are not counted
	linked map[uint64]struct{}
	part   int
	began  time.Time // start of the current part
}

// over adds everything in a directory, and closes the directory.
func (w *walk) over(ctx context.Context, dir *os.File, depth int) error {
	defer dir.Close()
	for {
		entries, err := dir.ReadDir(machine.WalkPart) // in parts, because there can be millions of entries
		for _, entry := range entries {
			if err := w.add(ctx, dir, entry.Name(), depth); err != nil {
				return err
			}
		}
		if err != nil { // the end, or the directory was removed
			if errors.Is(err, io.EOF) || errors.Is(err, fs.ErrNotExist) {
				err = nil
			}
			return err
		}
	}
}

// add adds a file, and if it is a directory, everything below it.
func (w *walk) add(ctx context.Context, dir *os.File, name string, depth int) error {
	if err := w.rest(ctx); err != nil {
		return err
	}
	var info unix.Stat_t
	if err := unix.Fstatat(int(dir.Fd()), name, &info, unix.AT_SYMLINK_NOFOLLOW); err != nil {
		return nil // it has just gone
	}
	if w.device == 0 {
		w.device = info.Dev
	}
	if info.Dev != w.device || w.counted(&info) {
		return nil
	}
	w.bytes += info.Blocks * 512
	if info.Mode&unix.S_IFMT != unix.S_IFDIR || depth == machine.WalkDepth {
		return nil
	}
	// The payload may have replaced the directory by a link: don't follow it.
	fd, err := unix.Openat(int(dir.Fd()), name, unix.O_RDONLY|unix.O_DIRECTORY|unix.O_NOFOLLOW|unix.O_CLOEXEC, 0)
	if err != nil {
		return nil // it has just gone
	}
	return w.over(ctx, os.NewFile(uintptr(fd), name), depth+1)
}

// counted reports whether a file was counted under another name. It can miss files beyond walkLinks.
func (w *walk) counted(info *unix.Stat_t) bool {
	if info.Nlink < 2 || info.Mode&unix.S_IFMT == unix.S_IFDIR {
		return false
	}
	if _, ok := w.linked[info.Ino]; ok {
		return true
	}
	if len(w.linked) < walkLinks {
		w.linked[info.Ino] = struct{}{}
	}
	return false
}

// rest pauses after each part, so that a large disk causes little load.
func (w *walk) rest(ctx context.Context) error {
	if w.part++; w.part < machine.WalkPart {
		return nil
	}
	if !delay.Sleep(ctx, walkRest*time.Since(w.began)) {
		return ctx.Err()
	}
	w.part, w.began = 0, time.Now()
	return nil
}
