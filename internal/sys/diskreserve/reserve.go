package diskreserve

import (
	"errors"
	"os"
	"path/filepath"
	"strconv"

	"golang.org/x/sys/unix"

	"github.com/muster-cloud/muster/internal/sys/fscall"
)

const (
	// Dir is the name of the reserve in its directory.
	Dir = "reserve"
	// A whole reserve has Parts files of PartSize bytes.
	Parts    = 32
	PartSize = 2 << 20
	// diskShare limits a reserve to this fraction of a small disk.
	diskShare = 16
	blockSize = 512 // of Stat_t.Blocks
)

func partPath(dir string, k int) string { return filepath.Join(dir, Dir, strconv.Itoa(k)) }

func holds(path string, bytes int64) bool {
	var info unix.Stat_t
	return unix.Stat(path, &info) == nil && info.Blocks*blockSize >= bytes
}

// limitOf returns the largest size of a reserve on the disk of a path.
func limitOf(path string) int64 {
	var disk unix.Statfs_t
	if unix.Statfs(path, &disk) != nil || fscall.IsTmpfs(&disk) {
		return 0
	}
	return min(Parts*PartSize, SpaceOf(&disk).Size/diskShare)
}

// canSpare reports whether the disk is still far from full after the allocation of some bytes.
func canSpare(path string, bytes int64) bool {
	free, margin, err := freeAndMargin(path)
	return err == nil && free-bytes >= 2*margin
}

// Fill creates what is missing of a directory's reserve, as far as the disk has room. Call it regularly: for a whole
// reserve it makes two system calls. It is silent about a failing disk, which has conditions of its own.
func Fill(dir string) {
	parts := int(limitOf(dir) / PartSize)
	if parts == 0 || holds(partPath(dir, parts-1), PartSize) {
		return
	}
	for k := 0; k < parts && canSpare(dir, PartSize); k++ {
		_ = os.Mkdir(filepath.Join(dir, Dir), 0o700) // usually it exists
		if allocatePath(partPath(dir, k), os.O_CREATE, PartSize) != nil {
			return
		}
	}
}

// Preallocate gives an existing file the blocks for its first bytes, within the limits of Fill. No other program can take
// these. It opens and closes the file, which ends the POSIX locks of this process on it.
func Preallocate(path string, bytes int64) {
	bytes = min(bytes, limitOf(path))
	if bytes > 0 && !holds(path, bytes) && canSpare(path, bytes) {
		_ = allocatePath(path, 0, bytes) // as in Fill
	}
}

func allocatePath(path string, flags int, bytes int64) error {
	f, err := os.OpenFile(path, os.O_WRONLY|flags, 0o600)
	if err != nil {
		return err
	}
	return errors.Join(fscall.Allocate(f, 0, bytes), f.Close())
}

func isFull(err error) bool { return errors.Is(err, unix.ENOSPC) || errors.Is(err, unix.EDQUOT) }

// releasePart frees one part, unless only keep are left.
func releasePart(dir string, keep int) bool {
	for k := Parts - 1; k >= keep; k-- {
		if path := partPath(dir, k); holds(path, 1) {
			_ = os.Truncate(path, 0) // XFS frees the blocks of a deleted file later
			return os.Remove(path) == nil
		}
	}
	return false
}

// Extend allocates blocks behind the end of a file, and reports whether it could. On a full disk it spends the reserve
// of a directory for them, except its last keep parts.
func Extend(dir string, f *os.File, bytes int64, keep int) bool {
	info, err := f.Stat()
	if err != nil {
		return false
	}
	for {
		if err := fscall.Allocate(f, info.Size(), bytes); !isFull(err) || !releasePart(dir, keep) {
			return err == nil
		}
	}
}

// Release frees up to a number of parts, if the disk has no room for half of them, or hardly any inodes. Other programs
// can take that space, so use it at once. It reports whether it has freed any.
func Release(dir string, parts int) (released bool) {
	const fewInodes = 16
	for range parts {
		disk, err := Measure(dir)
		if err != nil {
			break
		}
		lacksInodes := disk.Inodes > 0 && disk.FreeInodes < fewInodes
		if !lacksInodes && hasSpace(dir, disk, int64(parts)*PartSize/2) || !releasePart(dir, 0) {
			break
		}
		released = true
	}
	return released
}

// hasSpace reports whether this process can write some bytes. Root can use more blocks than are called available.
func hasSpace(dir string, disk Space, bytes int64) bool {
	if disk.Free >= bytes {
		return true
	}
	f, err := fscall.CreateUnnamed(dir)
	if err == nil {
		err = errors.Join(fscall.Allocate(f, 0, bytes), f.Close())
	}
	return !isFull(err)
}
