// Package memlimit finds out how much memory this process may use. It does not say how much of that is free.
package memlimit

import (
	"fmt"
	"io/fs"
	"path"
	"slices"
	"strings"
)

// assumed is the memory of a machine whose /proc/meminfo is hidden, in bytes.
const assumed = 4 << 30

// Read returns the machine's memory in bytes, or the lowest limit of the process's cgroup and its parents if that is
// less. root is the root directory.
func Read(root fs.FS) int64 {
	limit := int64(assumed)
	if kib, ok := readNumber(root, "proc/meminfo", "MemTotal: %d"); ok {
		limit = kib << 10
	}
	for _, file := range limitFiles(root) {
		if bytes, ok := readNumber(root, file, "%d"); ok {
			limit = min(limit, bytes)
		}
	}
	return limit
}

// limitFiles returns the files that may have a limit for this process, in both versions of cgroups.
func limitFiles(root fs.FS) (files []string) {
	memberships, _ := fs.ReadFile(root, "proc/self/cgroup") // without it, no limit is known
	for line := range strings.Lines(string(memberships)) {
		_, membership, _ := strings.Cut(strings.TrimSpace(line), ":")
		controllers, group, _ := strings.Cut(membership, ":")
		name := "memory.max"
		if slices.Contains(strings.Split(controllers, ","), "memory") {
			name = "memory.limit_in_bytes"
		} else if controllers != "" {
			continue
		}
		dir := path.Join("sys/fs/cgroup", controllers)
		for child := range strings.SplitSeq(group, "/") {
			dir = path.Join(dir, child)
			files = append(files, path.Join(dir, name))
		}
	}
	return files
}

func readNumber(root fs.FS, file, format string) (number int64, ok bool) {
	text, err := fs.ReadFile(root, file)
	if err != nil {
		return 0, false
	}
	_, err = fmt.Sscanf(string(text), format, &number)
	return number, err == nil
}
