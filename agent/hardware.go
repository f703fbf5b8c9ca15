package agent

import (
	"runtime"

	"golang.org/x/sys/unix"

	"github.com/muster-cloud/muster/model"
)

// measureHardware describes this machine and the file system of a directory. It returns nil if that fails.
func measureHardware(dir string) *model.Hardware {
	var disk unix.Statfs_t
	total, err := memory("MemTotal")
	if err != nil || unix.Statfs(dir, &disk) != nil {
		return nil
	}
	used := int64(disk.Blocks-disk.Bfree) * disk.Bsize
	return &model.Hardware{
		CPUCount:   runtime.NumCPU(),
		MemoryMB:   total,
		DiskMB:     mebibytes(used + int64(disk.Bavail)*disk.Bsize),
		DiskUsedMB: mebibytes(used),
	}
}
