// Package tmpfs keeps the temporary files of tests in memory, where fsync costs nothing. It is not for tests of
// durability, of free space or of a file system's features, nor for those that execute a file which they have written.
package tmpfs

import (
	"flag"
	"os"

	"golang.org/x/sys/unix"
)

const (
	dir = "/dev/shm"
	// leastFree excludes the 64 MiB of a container, and sizes at which a server warns of a full disk.
	leastFree = 2 << 30
)

// Use makes t.TempDir and os.TempDir return directories in memory. Call it in TestMain; it parses the flags. It has no
// effect on benchmarks, if TMPDIR is set, or if the machine has no tmpfs with enough room.
func Use() {
	flag.Parse()
	if flag.Lookup("test.bench").Value.String() != "" || os.Getenv("TMPDIR") != "" || !hasRoom() {
		return
	}
	_ = os.Setenv("TMPDIR", dir) // the name is valid
}

func hasRoom() bool {
	var fs unix.Statfs_t
	if unix.Statfs(dir, &fs) != nil || unix.Access(dir, unix.W_OK) != nil {
		return false
	}
	return fs.Bavail*uint64(fs.Bsize) >= leastFree && fs.Bavail >= fs.Blocks/2
}
