package testproc

import (
	"io/fs"
	"os"
	"os/exec"
	"path/filepath"
	"slices"
	"strconv"
	"strings"
	"syscall"
	"time"
)

// Prefix begins the names of the namespaces and cgroups of a test. The ID of its process follows.
const Prefix = "muster-net-"

// Instances returns the cgroups of instances of a test, as their machines are named.
func Instances(id string) []string {
	var names []string
	for _, dir := range Groups(id) {
		if name := filepath.Base(dir); strings.Contains(name, "-i-") && !slices.Contains(names, name) {
			names = append(names, name)
		}
	}
	return names
}

// Groups returns the cgroups of a test, parents first.
func Groups(id string) []string {
	var dirs []string
	_ = filepath.WalkDir("/sys/fs/cgroup", func(path string, entry fs.DirEntry, err error) error {
		if err == nil && entry.IsDir() && strings.Contains(path+"/", "/"+id+"/") {
			dirs = append(dirs, path)
		}
		return nil
	})
	return dirs
}

// SweepGroups ends what runs in a test's cgroups and removes them, with the networks of the instances.
func SweepGroups(id string) {
	for _, name := range Instances(id) {
		_ = exec.Command("ip", "netns", "del", name).Run()
	}
	for deadline := time.Now().Add(5 * time.Second); time.Now().Before(deadline); time.Sleep(10 * time.Millisecond) {
		dirs := Groups(id)
		if len(dirs) == 0 {
			return
		}
		for _, dir := range slices.Backward(dirs) {
			_ = os.WriteFile(filepath.Join(dir, "cgroup.kill"), []byte("1"), 0) // only cgroup2 has it
			_ = syscall.Rmdir(dir)
		}
	}
}

// SweepAbandoned removes what tests left that were killed.
func SweepAbandoned() {
	dead := map[string]bool{}
	_ = filepath.WalkDir("/sys/fs/cgroup", func(path string, entry fs.DirEntry, err error) error {
		if err == nil && entry.IsDir() && strings.HasPrefix(entry.Name(), "muster-fresh-") {
			return fs.SkipDir // the tests in a fresh Debian have PIDs of another namespace, which look dead here
		}
		if err == nil && entry.IsDir() && strings.HasPrefix(entry.Name(), Prefix) {
			digits, _, _ := strings.Cut(strings.TrimPrefix(entry.Name(), Prefix), "-")
			pid, convErr := strconv.Atoi(digits)
			if convErr == nil && syscall.Kill(pid, 0) != nil {
				dead[entry.Name()] = true
			}
			return fs.SkipDir
		}
		return nil
	})
	for id := range dead {
		SweepGroups(id)
	}
}
