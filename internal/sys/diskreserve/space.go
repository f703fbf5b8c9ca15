package diskreserve

import (
	"golang.org/x/sys/unix"
)

// Space is the capacity and the use of a file system. Sizes are in bytes.
type Space struct {
	Size       int64 // 0: unknown, as with some network file systems
	Used       int64
	Free       int64  // without the blocks that only root may use
	Inodes     uint64 // 0: there is no fixed number, as on Btrfs
	FreeInodes uint64
}

// Measure returns the Space of the file system of a path. It fails if statfs(2) fails.
func Measure(path string) (Space, error) {
	var disk unix.Statfs_t
	err := unix.Statfs(path, &disk)
	return SpaceOf(&disk), err
}

// MeasureFile is Measure for an open file.
func MeasureFile(fd int) (Space, error) {
	var disk unix.Statfs_t
	err := unix.Fstatfs(fd, &disk)
	return SpaceOf(&disk), err
}

// SpaceOf is Measure for a caller that also needs the type or the flags of the file system.
func SpaceOf(disk *unix.Statfs_t) Space {
	block := int64(disk.Bsize)
	return Space{
		Size:       int64(disk.Blocks) * block,
		Used:       int64(disk.Blocks-disk.Bfree) * block,
		Free:       int64(disk.Bavail) * block,
		Inodes:     disk.Files,
		FreeInodes: disk.Ffree,
	}
}
