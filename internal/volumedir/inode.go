package volumedir

import (
	"io/fs"

	"golang.org/x/sys/unix"
)

// Inode tells a directory from its copies, which can have the same id.
type Inode struct {
	Device uint64 `json:"device"` // may change at a reboot
	Number uint64 `json:"number"`
	Born   int64  `json:"born"` // in Unix nanoseconds, because numbers are reused; 0: unknown
}

// InodeOf returns the inode of the directory at path.
func InodeOf(path string) (Inode, error) {
	var stat unix.Statx_t
	err := unix.Statx(unix.AT_FDCWD, path, unix.AT_SYMLINK_NOFOLLOW, unix.STATX_INO|unix.STATX_BTIME, &stat)
	if err != nil {
		return Inode{}, &fs.PathError{Op: "statx", Path: path, Err: err}
	}
	return Inode{
		Device: unix.Mkdev(stat.Dev_major, stat.Dev_minor),
		Number: stat.Ino,
		Born:   stat.Btime.Sec*1e9 + int64(stat.Btime.Nsec),
	}, nil
}

// IsMountPoint reports whether a file system is mounted at path.
func IsMountPoint(path string) bool {
	var stat unix.Statx_t
	err := unix.Statx(unix.AT_FDCWD, path, unix.AT_SYMLINK_NOFOLLOW, 0, &stat)
	return err == nil && stat.Attributes&unix.STATX_ATTR_MOUNT_ROOT != 0
}
