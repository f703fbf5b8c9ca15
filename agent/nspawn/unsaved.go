package nspawn

import (
	"context"
	"errors"
	"io/fs"
	"os"
	"path/filepath"

	"golang.org/x/sys/unix"

	"github.com/muster-cloud/muster/agent/internal/shim"
	"github.com/muster-cloud/muster/internal/replace"
)

const (
	// unsavedRoot is a directory in memory for records that the disk does not accept, because it is read-only, full or
	// broken. Each record has its path on the disk below it, and is newer than the record on the disk. List writes the
	// records of ended machines to the disk as soon as that works. If the host restarts first, they are lost, and the
	// machine has ended by the restart.
	unsavedRoot = shim.UnsavedRoot
	// removedMark marks a machine that was removed while its files could not be deleted. It is never on the disk.
	removedMark = "removed"
)

func (m machine) unsavedPath(name string) string { return filepath.Join(unsavedRoot, m.dir(), name) }

// has reports whether a file exists, in memory or on the disk.
func (m machine) has(name string) bool { return exists(m.unsavedPath(name)) || exists(m.path(name)) }

// drop deletes a file on the disk and in memory.
func (m machine) drop(name string) error {
	for _, path := range []string{m.path(name), m.unsavedPath(name)} {
		if err := os.Remove(path); err != nil && !errors.Is(err, fs.ErrNotExist) {
			return err
		}
	}
	return nil
}

// orUnsaved stores a file in memory if written, the result of writing it to the disk, is an error of the disk.
func (m machine) orUnsaved(name string, text []byte, written error) error {
	path := m.unsavedPath(name)
	if written == nil {
		if err := os.Remove(path); err != nil && !errors.Is(err, fs.ErrNotExist) {
			return err
		}
		return nil
	}
	if !isOfDisk(written) {
		return written
	}
	err := os.MkdirAll(filepath.Dir(path), 0o700)
	if err == nil {
		err = os.WriteFile(path+".new", text, 0o600)
	}
	if err == nil {
		err = os.Rename(path+".new", path)
	}
	if err != nil {
		return errors.Join(written, err)
	}
	return nil
}

// isOfDisk reports whether a disk has refused a write that a healthy disk accepts.
func isOfDisk(err error) bool {
	for _, cause := range []error{unix.EROFS, unix.ENOSPC, unix.EDQUOT, unix.EIO} {
		if errors.Is(err, cause) {
			return true
		}
	}
	return false
}

// save writes the records of an ended machine from memory to the disk. If the disk still refuses them, they stay in
// memory.
func (m machine) save() error {
	entries, err := os.ReadDir(m.unsavedPath(""))
	if errors.Is(err, fs.ErrNotExist) {
		return nil
	}
	for _, entry := range entries {
		text, err := os.ReadFile(m.unsavedPath(entry.Name()))
		if err != nil {
			return err
		}
		err = replace.FromReserve(m.path(entry.Name()), m.path(reserveFile), text)
		if isOfDisk(err) {
			return nil
		}
		if err != nil {
			return err
		}
		if err := os.Remove(m.unsavedPath(entry.Name())); err != nil {
			return err
		}
	}
	return errors.Join(err, m.forgetUnsaved())
}

// unsaved reports whether records of a machine are in memory.
func (m machine) unsaved() bool { return exists(m.unsavedPath("")) }

// forgetUnsaved deletes the records in memory.
func (m machine) forgetUnsaved() error { return os.RemoveAll(m.unsavedPath("")) }

// removed reports whether only files are left of a machine, which cannot be deleted yet.
func (m machine) removed() bool { return exists(m.unsavedPath(removedMark)) }

// orRemoved marks a machine as removed if deleted, the result of deleting its files, says that the disk is read-only.
func (m machine) orRemoved(deleted error) error {
	if errors.Is(deleted, unix.EROFS) {
		return m.orUnsaved(removedMark, nil, deleted)
	}
	return deleted
}

// finishRemovals deletes the files of machines and processes that were removed while the disk was read-only.
func (d *Driver) finishRemovals(ctx context.Context) (err error) {
	processes := filepath.Join(d.opts.StateDir, "processes")
	for _, state := range []string{processes, d.opts.StateDir} {
		entries, _ := os.ReadDir(filepath.Join(unsavedRoot, state, "machines")) // usually missing
		if len(entries) == 0 || isReadOnly(d.opts.StateDir) {
			continue
		}
		for _, entry := range entries {
			m := machine{state: state, name: entry.Name()}
			switch {
			case !m.removed():
			case state == processes:
				err = errors.Join(err, d.RemoveProcess(ctx, refOf(m.name)))
			default:
				err = errors.Join(err, d.Remove(ctx, m.name))
			}
			if !exists(m.dir()) { // in case the directory was deleted by hand
				err = errors.Join(err, m.forgetUnsaved())
			}
		}
	}
	return err
}
