package diskreserve

import (
	"errors"

	"github.com/muster-cloud/muster/internal/sys/fscall"
)

// IsExhausted reports whether a directory's disk has no room for some bytes, and its reserve is down to keep parts.
func IsExhausted(dir string, bytes int64, keep int) bool {
	return lacksRoom(dir, bytes) && !holds(partPath(dir, keep), 1)
}

// MakeRoom reports whether a directory's disk has room for some bytes. On a full disk it frees parts of the reserve for
// them, except the last keep parts. Other programs can take that space, so use it at once.
func MakeRoom(dir string, bytes int64, keep int) bool {
	for lacksRoom(dir, bytes) {
		if !releasePart(dir, keep) {
			return false
		}
	}
	return true
}

// lacksRoom reports false for a disk whose size is unknown. It tries to allocate the bytes if they are not listed as
// free, because root can use more blocks than that.
func lacksRoom(dir string, bytes int64) bool {
	disk, err := Measure(dir)
	if err != nil || disk.Size == 0 || disk.Free >= bytes {
		return false
	}
	f, err := fscall.CreateUnnamed(dir)
	return err != nil || errors.Join(fscall.Allocate(f, 0, bytes), f.Close()) != nil
}
