package main

import (
	"os"
	"os/exec"
	"path/filepath"

	"golang.org/x/sys/unix"

	"github.com/muster-cloud/muster/internal/test/isolate"
)

// The needs of tests that are not programs, as the summary names them.
const (
	root         = "root with CAP_SYS_ADMIN, CAP_NET_ADMIN and writable cgroups"
	chroot       = "root with CAP_SYS_CHROOT"
	namespaces   = "namespaces, which take CAP_SYS_ADMIN and CAP_NET_ADMIN, or the right to create a user namespace"
	sharedMemory = "256 MiB of room in /dev/shm"
)

// machine is the place where the tests run.
type machine struct {
	user         int
	capabilities uint32 // the effective ones below 32
	isolation    isolate.Level
	hasCgroups   bool
}

func inspectMachine() machine {
	var sets [2]unix.CapUserData
	_ = unix.Capget(&unix.CapUserHeader{Version: unix.LINUX_CAPABILITY_VERSION_3}, &sets[0]) // an error leaves none
	canWrite := func(hierarchy string) bool { return unix.Access(hierarchy+"/cgroup.procs", unix.W_OK) == nil }
	return machine{
		user:         os.Geteuid(),
		capabilities: sets[0].Effective,
		isolation:    isolate.BestLevel(),
		hasCgroups:   canWrite("/sys/fs/cgroup") || canWrite("/sys/fs/cgroup/memory"),
	}
}

// lacks reports whether a need is unmet. A program may be in PATH or where internal/build/conda.sh installs it.
func (m machine) lacks(need string) bool {
	switch need {
	case root:
		return m.user != 0 || m.isolation != isolate.Privileged || !m.hasCgroups
	case chroot:
		return m.capabilities&(1<<unix.CAP_SYS_CHROOT) == 0
	case sharedMemory:
		var fs unix.Statfs_t
		return unix.Statfs("/dev/shm", &fs) != nil || fs.Bavail*uint64(fs.Bsize) < 256<<20
	case namespaces:
		return m.isolation == isolate.None
	}
	cache, _ := os.UserCacheDir()
	installed, _ := filepath.Glob(filepath.Join(cache, "muster-build", "*", "bin", need))
	_, err := exec.LookPath(need)
	return err != nil && len(installed) == 0
}
