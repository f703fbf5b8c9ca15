package cgroup

import (
	"cmp"
	"errors"
	"fmt"
	"math"
	"os"
	"path/filepath"
	"strconv"
	"strings"
	"time"

	"github.com/muster-cloud/muster/agent/internal/rawfile"
)

// Usage is the CPU and memory usage of a group.
type Usage struct {
	CPU        time.Duration // total so far, including processes that have ended
	Memory     int64         // bytes, including the page cache
	Cache      int64         // the part of Memory that the kernel can reclaim
	MemoryPeak int64         // highest Memory so far; 0: the kernel does not report it
}

// Usage reads the current usage from the kernel.
func (g Group) Usage() (u Usage, err error) {
	if u.CPU, err = g.usedCPU(); err != nil {
		return u, fmt.Errorf("read the CPU usage: %w", err)
	}
	dir, current, peak := g.Dirs["memory"], "memory.usage_in_bytes", "memory.max_usage_in_bytes"
	if g.V2 {
		dir, current, peak = g.Dirs[unified], "memory.current", "memory.peak"
	}
	if u.Memory, err = number(filepath.Join(dir, current)); err != nil {
		return u, fmt.Errorf("read the memory usage: %w", err)
	}
	u.Cache = min(g.pageCache(), u.Memory)
	if u.MemoryPeak, err = number(filepath.Join(dir, peak)); errors.Is(err, os.ErrNotExist) {
		err = nil // before Linux 5.19
	}
	return u, err
}

// usedCPU prefers cgroup2: if mounted, it counts CPU time even without controllers.
func (g Group) usedCPU() (time.Duration, error) {
	if dir, ok := g.Dirs[unified]; ok {
		if text, err := rawfile.Read(filepath.Join(dir, "cpu.stat")); err == nil {
			return usec(string(text))
		}
	}
	n, err := number(filepath.Join(g.Dirs["cpu"], "cpuacct.usage")) // in practice, cpuacct is mounted together with cpu
	return time.Duration(n), err
}

func usec(stat string) (time.Duration, error) {
	for line := range strings.Lines(stat) {
		if value, ok := strings.CutPrefix(line, "usage_usec "); ok {
			n, err := strconv.ParseInt(strings.TrimSpace(value), 10, 64)
			return time.Duration(n) * time.Microsecond, err
		}
	}
	return 0, errors.New("cpu.stat has no usage_usec")
}

func number(path string) (int64, error) {
	text, err := rawfile.Read(path)
	if err != nil {
		return 0, err
	}
	return strconv.ParseInt(strings.TrimSpace(string(text)), 10, 64)
}

// ProcessesLeft returns how many more processes and threads the group's own limit allows; math.MaxInt without one.
func (g Group) ProcessesLeft() int {
	dir := cmp.Or(g.Dirs["pids"], g.Dirs[unified])
	limit, err := number(filepath.Join(dir, "pids.max"))
	if err != nil {
		return math.MaxInt
	}
	used, _ := number(filepath.Join(dir, "pids.current")) // exists with pids.max
	return int(limit - used)
}
