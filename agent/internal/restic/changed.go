package restic

import (
	"errors"
	"io/fs"
	"os"
	"syscall"
	"time"

	"golang.org/x/sys/unix"

	"github.com/muster-cloud/muster/internal/sys/fscall"
)

// restic reads a file again only if its times have changed. A write to a mapped file changes them only if its page was
// clean, and two writes within a tick of the kernel's clock leave the same time. This file closes both gaps.

// Settle writes the dirty pages of a volume to the disk, and returns a time after which each write changes the ctime of
// its file at least once. A volume in memory has no such time, because its pages never become clean. It gets the zero
// time, with which every file counts as changed.
func Settle(volume string) (time.Time, error) {
	var system unix.Statfs_t
	if err := unix.Statfs(volume, &system); err != nil {
		return time.Time{}, &fs.PathError{Op: "statfs", Path: volume, Err: err}
	}
	if fscall.IsTmpfs(&system) {
		return time.Time{}, nil
	}
	since := time.Now().Add(-2 * time.Second) // some file systems have coarse times
	return since, fscall.SyncfsAt(volume)
}

// MarkChanged renews the ctime of the files that have changed since a time from Settle, so that the next snapshot reads
// them.
func MarkChanged(volume string, since time.Time) error {
	root, err := os.OpenRoot(volume)
	if err != nil {
		return err
	}
	defer root.Close()
	return markIn(root, since)
}

func markIn(root *os.Root, since time.Time) error {
	dir, err := root.OpenFile(".", os.O_RDONLY|unix.O_DIRECTORY, 0)
	if err != nil {
		return err
	}
	names, err := dir.Readdirnames(-1)
	if err := errors.Join(err, dir.Close()); err != nil {
		return err
	}
	for _, name := range names {
		if err := mark(root, name, since); err != nil && !errors.Is(err, fs.ErrNotExist) {
			return err
		}
	}
	return nil
}

func mark(root *os.Root, name string, since time.Time) error {
	info, err := root.Lstat(name)
	if err != nil {
		return err
	}
	stat := info.Sys().(*syscall.Stat_t)
	if info.Mode().IsRegular() && !time.Unix(stat.Ctim.Unix()).Before(since) {
		return root.Chtimes(name, time.Unix(stat.Atim.Unix()), time.Time{})
	}
	if !info.IsDir() {
		return nil
	}
	sub, err := root.OpenRoot(name)
	if err != nil {
		return err
	}
	defer sub.Close()
	return markIn(sub, since)
}
