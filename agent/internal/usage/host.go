package usage

import (
	"fmt"
	"os"
	"runtime"
	"strconv"
	"strings"
	"time"

	"github.com/muster-cloud/muster/internal/sys/diskreserve"
	"github.com/muster-cloud/muster/model"
)

// TotalMemory returns the memory of the host, in MiB.
func TotalMemory() (int, error) { return memory("MemTotal") }

// memory returns the value of a line in /proc/meminfo, in MiB.
func memory(name string) (int, error) {
	text, err := os.ReadFile("/proc/meminfo")
	if err != nil {
		return 0, fmt.Errorf("read the machine's memory: %w", err)
	}
	for line := range strings.Lines(string(text)) {
		fields := strings.Fields(line)
		if len(fields) < 2 || fields[0] != name+":" {
			continue
		}
		kib, err := strconv.Atoi(fields[1])
		if err != nil {
			return 0, fmt.Errorf("read the machine's memory: %w", err)
		}
		return kib / 1024, nil
	}
	return 0, fmt.Errorf("read the machine's memory: /proc/meminfo has no %s", name)
}

// measureHardware describes this machine and the file system of a directory. It returns nil if that fails.
func measureHardware(dir string) *model.Hardware {
	total, err := TotalMemory()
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
		DiskMB:     Mebibytes(disk.Used + disk.Free),
		DiskUsedMB: Mebibytes(disk.Used),
	}
}

// tick is the unit of /proc/stat, the same on every Linux that Go runs on.
const tick = 10 * time.Millisecond

// usedCPU returns the time that all cores of the host together have worked since it booted.
func usedCPU() (time.Duration, error) {
	text, err := os.ReadFile("/proc/stat")
	if err != nil {
		return 0, fmt.Errorf("read the machine's CPU usage: %w", err)
	}
	line, _, _ := strings.Cut(string(text), "\n")
	fields := strings.Fields(line)
	// cpu user nice system idle iowait irq softirq steal; guests are in user and nice.
	const idle, iowait, last = 4, 5, 8
	var used time.Duration
	for i := 1; i < len(fields) && i <= last; i++ {
		n, err := strconv.ParseInt(fields[i], 10, 64)
		if err != nil {
			return 0, fmt.Errorf("read the machine's CPU usage: %w", err)
		}
		if i != idle && i != iowait {
			used += time.Duration(n) * tick
		}
	}
	return used, nil
}

// usedMemory returns the host's memory that is not available, in MiB.
func usedMemory() (int, error) {
	total, err := TotalMemory()
	if err != nil {
		return 0, err
	}
	available, err := memory("MemAvailable")
	return total - available, err
}
