package cgroup

import (
	"errors"
	"fmt"
	"io/fs"
	"path/filepath"
	"slices"
	"strconv"
	"strings"

	"github.com/muster-cloud/muster/agent/internal/cgroupfs"
	"github.com/muster-cloud/muster/agent/internal/rawfile"
)

const periodMicros = 100_000

// Limits are the limits of a group.
type Limits struct {
	CPUPercent int `json:"cpu"`       // percent of one core
	MemoryMB   int `json:"memory"`    // MiB, without swap
	Processes  int `json:"processes"` // including threads
}

// setting is the value of one control file.
type setting struct {
	controller, file, value string
	optional                bool // not every kernel has the file
}

// LimitSpace sets the limits of memory and processes.
func (g Group) LimitSpace(l Limits) error { return g.set(g.space(l)) }

// LimitSwap forbids swap, if the kernel can limit it. On v1, that limit is for memory and swap together.
func (g Group) LimitSwap(l Limits) error {
	return g.set(slices.DeleteFunc(g.space(l), func(s setting) bool { return !s.optional }))
}

// LimitCPU sets the CPU quota.
func (g Group) LimitCPU(l Limits) error { return g.set(g.cpu(l)) }

// Verify reads all limits back from the kernel and returns an error for the first difference.
func (g Group) Verify(l Limits) error {
	for _, s := range append(g.space(l), g.cpu(l)...) {
		path := g.path(s)
		got, err := rawfile.Read(path)
		if s.optional && errors.Is(err, fs.ErrNotExist) {
			continue
		}
		if err != nil {
			return fmt.Errorf("read a limit back: %w", err)
		}
		if value := strings.TrimSpace(string(got)); value != s.value {
			return fmt.Errorf("the %s limit is not enforced: %s is %q, not %q", s.controller, path, value, s.value)
		}
	}
	return nil
}

func (g Group) space(l Limits) []setting {
	bytes, pids := strconv.Itoa(l.MemoryMB<<20), strconv.Itoa(l.Processes)
	if g.V2 {
		return []setting{
			{"memory", "memory.max", bytes, false},
			{"memory", "memory.swap.max", "0", true},
			{"pids", "pids.max", pids, false},
		}
	}
	return []setting{
		{"memory", "memory.limit_in_bytes", bytes, false},
		{"memory", "memory.memsw.limit_in_bytes", bytes, true},
		{"pids", "pids.max", pids, false},
	}
}

func (g Group) cpu(l Limits) []setting {
	quota, period := strconv.Itoa(l.CPUPercent*(periodMicros/100)), strconv.Itoa(periodMicros)
	if g.V2 {
		return []setting{{"cpu", "cpu.max", quota + " " + period, false}}
	}
	return []setting{
		{"cpu", "cpu.cfs_period_us", period, false},
		{"cpu", "cpu.cfs_quota_us", quota, false},
	}
}

func (g Group) set(settings []setting) error {
	for _, s := range settings {
		err := cgroupfs.Write(g.path(s), s.value)
		if err != nil && (!s.optional || !errors.Is(err, fs.ErrNotExist)) {
			return fmt.Errorf("set the %s limit: %w", s.controller, err)
		}
	}
	return nil
}

func (g Group) path(s setting) string {
	if g.V2 {
		return filepath.Join(g.Dirs[unified], s.file)
	}
	return filepath.Join(g.Dirs[s.controller], s.file)
}

// OutOfMemory reports whether the kernel killed a process of the group for lack of memory.
func (g Group) OutOfMemory() bool {
	path := filepath.Join(g.Dirs["memory"], "memory.oom_control")
	if g.V2 {
		path = filepath.Join(g.Dirs[unified], "memory.events")
	}
	return counter(path, "oom_kill") > 0
}

// MemoryKills counts how often the kernel killed processes of the group for lack of memory. The keys are the names of
// groups of ForProcess for which below returns true. All other kills count for the key "". Groups without
// kills are left out.
func (g Group) MemoryKills(below func(name string) bool) map[string]int {
	top, file := g.Dirs["memory"], "memory.oom_control" // on v1, each group counts only its own kills
	if g.V2 {
		top, file = g.Dirs[unified], "memory.events.local"
	}
	kills := map[string]int{}
	dirs, _ := cgroupfs.Tree(top) // a group that was just removed has no counts
	for _, dir := range dirs {
		if n := counter(filepath.Join(dir, file), "oom_kill"); n > 0 {
			rel, _ := filepath.Rel(top, dir) // cannot fail: dir is below top
			name, _, _ := strings.Cut(strings.TrimPrefix(rel, payloadGroup+"/"), string(filepath.Separator))
			if !below(name) {
				name = ""
			}
			kills[name] += n
		}
	}
	return kills
}

// counter reads the number after a name from a file with one pair a line; 0 if it is missing.
func counter(path, name string) int {
	text, err := rawfile.Read(path)
	if err != nil {
		return 0
	}
	for line := range strings.Lines(string(text)) {
		if value, ok := strings.CutPrefix(line, name+" "); ok {
			n, _ := strconv.Atoi(strings.TrimSpace(value)) // the kernel writes numbers
			return n
		}
	}
	return 0
}
