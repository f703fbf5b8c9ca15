package agent

import (
	"runtime"

	"github.com/muster-cloud/muster/internal/sys/diskreserve"
	"github.com/muster-cloud/muster/model"
)

// measureHardware describes this machine and the file system of a directory. It returns nil if that fails.
func measureHardware(dir string) *model.Hardware {
	total, err := memory("MemTotal")
	if err != nil {
		return nil
	}
	disk, err := diskreserve.Measure(dir)
	if err != nil {
		return nil
	}
	return &model.Hardware{
		CPUCount:   runtime.NumCPU(),
		MemoryMB:   total,
		DiskMB:     mebibytes(disk.Used + disk.Free),
		DiskUsedMB: mebibytes(disk.Used),
	}
}
