package testhost

import (
	"errors"
	"fmt"
	"io/fs"
	"os"
	"path/filepath"
	"slices"
	"strconv"
	"strings"
	"syscall"
	"time"
)

// prefix begins the name of every host. The PID of its test process follows.
const prefix = "muster-host-"

// freshPrefix begins the cgroups of internal/build/fresh. Hosts below them are named after PIDs of another namespace,
// which would look dead here.
const freshPrefix = "muster-fresh-"

// groups returns the cgroups of a host and their descendants, parents first.
func groups(name string) []string {
	var dirs []string
	_ = filepath.WalkDir("/sys/fs/cgroup", func(path string, entry fs.DirEntry, err error) error {
		if err == nil && entry.IsDir() && strings.Contains(path+"/", "/"+name+"/") {
			dirs = append(dirs, path)
		}
		return nil
	})
	return dirs
}

// killGroups kills all processes of a host.
func killGroups(name string) {
	for _, dir := range groups(name) {
		if filepath.Base(dir) == name {
			_ = os.WriteFile(filepath.Join(dir, "cgroup.kill"), []byte("1"), 0) // only cgroup2 has it
		}
	}
}

// sweep kills the remaining processes of a host and removes its cgroups and files.
func sweep(name string) error {
	err := sweepGroups(name)
	sweepMounts(name)
	return errors.Join(err, os.RemoveAll(filepath.Join("/var/tmp", name)))
}

// sweepMounts removes the mount that a killed systemd-nspawn of version 256 or later leaves. While it exists,
// systemd-nspawn refuses to start a host of that name.
func sweepMounts(name string) {
	dir := filepath.Join("/run/systemd/nspawn/unix-export", name)
	_ = syscall.Unmount(dir, syscall.MNT_DETACH) // fails if there is none
	_ = os.Remove(dir)
}

// sweepGroups removes the cgroups of a host. It retries for 10 s, because killed processes take a moment to end.
func sweepGroups(name string) error {
	var left []string
	for deadline := time.Now().Add(time.Minute); time.Now().Before(deadline); time.Sleep(10 * time.Millisecond) {
		killGroups(name)
		for _, dir := range slices.Backward(groups(name)) {
			_ = syscall.Rmdir(dir)
		}
		if left = groups(name); len(left) == 0 {
			break
		}
	}
	if len(left) > 0 {
		return fmt.Errorf("left: %s", strings.Join(left, " "))
	}
	return nil
}

// sweepDead removes the hosts of test processes that no longer exist.
func sweepDead() {
	names := map[string]bool{}
	dirs, _ := filepath.Glob("/var/tmp/" + prefix + "*")
	for _, path := range append(dirs, groupsOfHosts()...) {
		names[filepath.Base(path)] = true
	}
	for name := range names {
		pid, _, _ := strings.Cut(strings.TrimPrefix(name, prefix), "-")
		if n, err := strconv.Atoi(pid); err == nil && errors.Is(syscall.Kill(n, 0), syscall.ESRCH) {
			_ = sweep(name) // the next Boot tries again
		}
	}
}

func groupsOfHosts() []string {
	var dirs []string
	_ = filepath.WalkDir("/sys/fs/cgroup", func(path string, entry fs.DirEntry, err error) error {
		if err == nil && strings.HasPrefix(entry.Name(), freshPrefix) {
			return filepath.SkipDir
		}
		if err == nil && entry.IsDir() && strings.HasPrefix(entry.Name(), prefix) {
			dirs = append(dirs, path)
			return filepath.SkipDir
		}
		return nil
	})
	return dirs
}
