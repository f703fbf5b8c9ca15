package cgroup

import (
	"os"
	"path/filepath"
	"strconv"
	"strings"

	"github.com/muster-cloud/muster/agent/internal/cgroupfs"
	"github.com/muster-cloud/muster/agent/internal/rawfile"
)

func (g Group) memoryLimitFile() string {
	if g.V2 {
		return filepath.Join(g.Dirs[unified], "memory.max")
	}
	return filepath.Join(g.Dirs["memory"], "memory.limit_in_bytes")
}

// MemoryLimit returns the limit in bytes. It is 0 or huge if there is none.
func (g Group) MemoryLimit() int64 {
	limit, _ := number(g.memoryLimitFile())
	return limit
}

// LimitMemory sets the limit in bytes, and leaves that of swap as it is.
func (g Group) LimitMemory(limit int64) error {
	return cgroupfs.Write(g.memoryLimitFile(), strconv.FormatInt(limit, 10))
}

// Children returns the names of the groups directly inside this one.
func (g Group) Children() (names []string) {
	entries, _ := os.ReadDir(filepath.Dir(g.memoryLimitFile())) // a missing group has none
	for _, entry := range entries {
		if entry.IsDir() {
			names = append(names, entry.Name())
		}
	}
	return names
}

// Machine is the inverse of ForProcess.
func (g Group) Machine() Group {
	up := g.Parent()
	if g.V2 && filepath.Base(up.Dirs[unified]) == payloadGroup {
		return up.Parent()
	}
	return up
}

// StayedBelowLimit reports whether the group is known never to have come close to its memory limit.
func (g Group) StayedBelowLimit() bool {
	limit := g.MemoryLimit()
	u, err := g.Usage()
	return err == nil && u.MemoryPeak > 0 && u.MemoryPeak < limit-limit/20
}

// pageCache returns the bytes of cached files, without those in a tmpfs, which cannot be reclaimed.
func (g Group) pageCache() (bytes int64) {
	text, _ := rawfile.Read(g.path(setting{controller: "memory", file: "memory.stat"})) // then all memory counts
	prefix := "total_"
	if g.V2 {
		prefix = ""
	}
	for line := range strings.Lines(string(text)) {
		if name, value, _ := strings.Cut(line, " "); name == prefix+"active_file" || name == prefix+"inactive_file" {
			n, _ := strconv.ParseInt(strings.TrimSpace(value), 10, 64) // the kernel writes numbers
			bytes += n
		}
	}
	return bytes
}
