package machine

import (
	"os"
	"path/filepath"
)

// LimitFile returns the path of the file that contains a disk with a limit.
func (r Record) LimitFile() string { return filepath.Join(r.Disk, "limited.ext4") }

// LimitPoint returns the mount point of LimitFile.
func (r Record) LimitPoint() string { return filepath.Join(r.Disk, "limited") }

// Layers returns the directory with the overlay's layers, which have the files that the payload writes.
func (r Record) Layers() string {
	if r.Spec.DiskLimitMB > 0 {
		return r.LimitPoint()
	}
	return r.Disk
}

// MakeLayers creates the directories of the overlay.
func (r Record) MakeLayers() error {
	for _, name := range []string{"upper", "work"} {
		if err := os.MkdirAll(filepath.Join(r.Layers(), name), 0o700); err != nil {
			return err
		}
	}
	return os.Chmod(filepath.Join(r.Layers(), "upper"), 0o755) // it becomes the machine's /
}

// unlimit unmounts the file system of a disk with a limit.
func (r Record) unlimit() error {
	if r.Spec.DiskLimitMB == 0 {
		return nil
	}
	return DetachMount(r.LimitPoint())
}
