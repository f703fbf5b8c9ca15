package machine

import (
	"errors"
	"io/fs"
	"os"
	"path/filepath"

	"golang.org/x/sys/unix"

	"github.com/muster-cloud/muster/agent/internal/shim"
	"github.com/muster-cloud/muster/internal/sys/replace"
)

const (
	// UnsavedRoot is a directory in memory for records that the disk does not accept, because it is read-only, full or
	// broken. Each record has its path on the disk below it, and is newer than the record on the disk. List writes the
	// records of ended machines to the disk as soon as that works. If the host restarts first, they are lost, and the
	// machine has ended by the restart.
	UnsavedRoot = shim.UnsavedRoot
	// removedMark marks a machine that was removed while its files could not be deleted. It is never on the disk.
	removedMark = "removed"
)

// UnsavedPath returns the path of a record while the disk refuses it.
func (m Machine) UnsavedPath(name string) string { return filepath.Join(UnsavedRoot, m.Dir(), name) }

// Has reports whether a file exists, in memory or on the disk.
func (m Machine) Has(name string) bool { return Exists(m.UnsavedPath(name)) || Exists(m.Path(name)) }

// Drop deletes files on the disk and in memory, in the given order. It stops at the first error.
func (m Machine) Drop(names ...string) error {
	for _, name := range names {
		for _, path := range []string{m.Path(name), m.UnsavedPath(name)} {
			if err := RemoveIfExists(path); err != nil {
				return err
			}
		}
	}
	return nil
}

// orUnsaved stores a file in memory if written, the result of writing it to the disk, is an error of the disk.
func (m Machine) orUnsaved(name string, text []byte, written error) error {
	path := m.UnsavedPath(name)
	if written == nil {
		return RemoveIfExists(path)
	}
	if !isOfDisk(written) {
		return written
	}
	err := os.MkdirAll(filepath.Dir(path), 0o700)
	if err == nil {
		err = replace.Unsynced(path, text)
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

// Save writes the records of an ended machine from memory to the disk. If the disk still refuses them, they stay in
// memory.
func (m Machine) Save() error {
	entries, err := os.ReadDir(m.UnsavedPath(""))
	if errors.Is(err, fs.ErrNotExist) {
		return nil
	}
	for _, entry := range entries {
		text, err := os.ReadFile(m.UnsavedPath(entry.Name()))
		if err != nil {
			return err
		}
		err = replace.FromReserve(m.Path(entry.Name()), m.Path(reserveFile), text)
		if isOfDisk(err) {
			return nil
		}
		if err != nil {
			return err
		}
		if err := os.Remove(m.UnsavedPath(entry.Name())); err != nil {
			return err
		}
	}
	return errors.Join(err, m.ForgetUnsaved())
}

// Unsaved reports whether records of a machine are in memory.
func (m Machine) Unsaved() bool { return Exists(m.UnsavedPath("")) }

// ForgetUnsaved deletes the records in memory.
func (m Machine) ForgetUnsaved() error { return os.RemoveAll(m.UnsavedPath("")) }

// Removed reports whether only files are left of a machine, which cannot be deleted yet.
func (m Machine) Removed() bool { return Exists(m.UnsavedPath(removedMark)) }

// OrRemoved marks a machine as removed if deleted, the result of deleting its files, says that the disk is read-only.
func (m Machine) OrRemoved(deleted error) error {
	if errors.Is(deleted, unix.EROFS) {
		return m.orUnsaved(removedMark, nil, deleted)
	}
	return deleted
}
