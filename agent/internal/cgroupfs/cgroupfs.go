// Package cgroupfs lists, kills, thaws and removes existing cgroups by their directories. It is a part of muster-shim.
// Package cgroup finds and creates groups, and sets their limits.
package cgroupfs

import (
	"errors"
	"fmt"
	"io/fs"
	"maps"
	"os"
	"path/filepath"
	"slices"
	"strconv"
	"strings"
	"time"

	"golang.org/x/sys/unix"
)

// FreezeFile is the control file of the freezer in cgroup2.
const FreezeFile = "cgroup.freeze"

// Group is a cgroup.
type Group struct {
	Dirs    []string // one for each hierarchy
	Unified string   // the one in cgroup2; empty: none
}

// Of returns the group with these directories by controller, where "" is cgroup2.
func Of(dirs map[string]string) Group {
	return Group{Dirs: slices.Compact(slices.Sorted(maps.Values(dirs))), Unified: dirs[""]}
}

// Processes returns the sorted PIDs in the group and those inside it. A group that does not exist has none.
func (g Group) Processes() ([]int, error) {
	var pids []int
	for _, dir := range g.Dirs {
		more, err := Procs(dir)
		if err != nil {
			return nil, err
		}
		pids = append(pids, more...)
	}
	slices.Sort(pids)
	return slices.Compact(pids), nil
}

// Kill kills all processes of the group except the caller, and waits up to 5 s until they have ended. A group that does
// not exist has none.
func (g Group) Kill() error {
	self := os.Getpid()
	for deadline := time.Now().Add(5 * time.Second); ; time.Sleep(2 * time.Millisecond) {
		all, err := g.Processes()
		if err != nil {
			return err
		}
		others := slices.DeleteFunc(slices.Clone(all), func(pid int) bool { return pid == self })
		if len(others) == 0 {
			return nil
		}
		if g.Unified != "" && len(others) == len(all) {
			_ = Write(filepath.Join(g.Unified, "cgroup.kill"), "1") // since Linux 5.14; the loop below kills the rest
		}
		for _, pid := range others {
			if err := unix.Kill(pid, unix.SIGKILL); err != nil && !errors.Is(err, unix.ESRCH) {
				return fmt.Errorf("kill process %d: %w", pid, err)
			}
		}
		if time.Now().After(deadline) {
			return fmt.Errorf("processes %v of cgroup %s are still running after SIGKILL", others, g.Dirs[0])
		}
	}
}

// Remove removes the group and all groups inside it. It waits up to 2 s for processes that are ending. Removing a group
// that does not exist is no error.
func (g Group) Remove() error {
	for deadline := time.Now().Add(2 * time.Second); ; time.Sleep(5 * time.Millisecond) {
		var errs []error
		for _, dir := range g.Dirs {
			errs = append(errs, removeTree(dir))
		}
		err := errors.Join(errs...)
		if err == nil || time.Now().After(deadline) {
			return err
		}
	}
}

// Thaw lets the processes of the group and of those inside it continue. A group that does not exist has none.
func (g Group) Thaw() error {
	if g.Unified == "" {
		return nil
	}
	dirs, err := Tree(g.Unified)
	for _, dir := range dirs {
		if failed := Write(filepath.Join(dir, FreezeFile), "0"); !IsRemoved(failed) {
			err = errors.Join(err, failed)
		}
	}
	return err
}

func removeTree(dir string) error {
	dirs, err := Tree(dir)
	if err != nil {
		return err
	}
	for _, dir := range slices.Backward(dirs) {
		if err := unix.Rmdir(dir); err != nil && !IsRemoved(err) {
			return fmt.Errorf("remove cgroup %s: %w", dir, err)
		}
	}
	return nil
}

// Tree returns a directory and all directories below it, parents first.
func Tree(dir string) ([]string, error) {
	var dirs []string
	err := filepath.WalkDir(dir, func(path string, entry fs.DirEntry, err error) error {
		if IsRemoved(err) {
			return nil
		}
		if err == nil && entry.IsDir() {
			dirs = append(dirs, path)
		}
		return err
	})
	return dirs, err
}

// Procs returns the PIDs in a directory and those below it.
func Procs(dir string) ([]int, error) {
	dirs, err := Tree(dir)
	if err != nil {
		return nil, err
	}
	var pids []int
	for _, dir := range dirs {
		text, err := os.ReadFile(filepath.Join(dir, "cgroup.procs"))
		if IsRemoved(err) {
			continue
		}
		if err != nil {
			return nil, err
		}
		for field := range strings.FieldsSeq(string(text)) {
			pid, err := strconv.Atoi(field)
			if err != nil {
				return nil, fmt.Errorf("%s: %w", dir, err)
			}
			pids = append(pids, pid)
		}
	}
	return pids, nil
}

// IsRemoved reports whether an error means that its group is gone. ENODEV comes from a removal after the path's look-up.
func IsRemoved(err error) bool { return errors.Is(err, fs.ErrNotExist) || errors.Is(err, unix.ENODEV) }

// Write writes a control file. It never creates one.
func Write(path, value string) error {
	f, err := os.OpenFile(path, os.O_WRONLY|os.O_TRUNC, 0)
	if err != nil {
		return err
	}
	_, err = f.WriteString(value)
	return errors.Join(err, f.Close())
}
