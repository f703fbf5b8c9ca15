package tier

import (
	"errors"
	"net"
	"os"
	"os/exec"
	"path/filepath"

	"golang.org/x/sys/unix"

	"github.com/muster-cloud/muster/internal/test/isolate"
)

// The needs of tests that are not programs, as the summary names them.
const (
	root          = "root with CAP_SYS_ADMIN, CAP_NET_ADMIN, writable cgroups and iproute2"
	containerRoot = "root with CAP_CHOWN, CAP_DAC_OVERRIDE, CAP_FOWNER and CAP_SYS_CHROOT"
	namespaces    = "iproute2, and the right to create namespaces"
	sharedMemory  = "256 MiB of room in /dev/shm"
	internet      = "the internet"
	ipv6          = "IPv6 on loopback"
)

// Machine is the place where the tests run.
type Machine struct {
	User         int
	Capabilities uint32 // the effective ones below 32
	Isolation    isolate.Level
	HasCgroups   bool
}

// PrepareMachine inspects this machine, and sets the variables by which tests find its programs and namespaces.
func PrepareMachine() (Machine, error) {
	err := os.Setenv("PATH", os.Getenv("PATH")+":/usr/sbin") // Debian has nginx, HAProxy and nats-server there
	var sets [2]unix.CapUserData
	_ = unix.Capget(&unix.CapUserHeader{Version: unix.LINUX_CAPABILITY_VERSION_3}, &sets[0]) // an error leaves none
	canWrite := func(hierarchy string) bool { return unix.Access(hierarchy+"/cgroup.procs", unix.W_OK) == nil }
	m := Machine{
		User:         os.Geteuid(),
		Capabilities: sets[0].Effective,
		Isolation:    isolate.BestLevel(),
		HasCgroups:   canWrite("/sys/fs/cgroup") || canWrite("/sys/fs/cgroup/memory"),
	}
	return m, errors.Join(err, os.Setenv(isolate.Variable, string(m.Isolation)))
}

// Lacks reports whether a need is unmet. A program may be in PATH or where internal/build/conda.sh installs it.
func (m Machine) Lacks(need string) bool {
	switch need {
	case root:
		return m.User != 0 || m.Isolation != isolate.Privileged || !m.HasCgroups
	case containerRoot:
		const wanted = 1<<unix.CAP_CHOWN | 1<<unix.CAP_DAC_OVERRIDE | 1<<unix.CAP_FOWNER | 1<<unix.CAP_SYS_CHROOT
		return m.Capabilities&wanted != wanted
	case sharedMemory:
		var fs unix.Statfs_t
		return unix.Statfs("/dev/shm", &fs) != nil || fs.Bavail*uint64(fs.Bsize) < 256<<20
	case ipv6:
		return !hasIPv6()
	case internet:
		return false // only the download can tell
	case namespaces:
		return m.Isolation == isolate.None
	}
	cache, _ := os.UserCacheDir()
	installed, _ := filepath.Glob(filepath.Join(cache, "muster-build", "*", "bin", need))
	_, err := exec.LookPath(need)
	return err != nil && len(installed) == 0
}

func hasIPv6() bool {
	listener, err := net.Listen("tcp6", "[::1]:0")
	if err != nil {
		return false
	}
	return listener.Close() == nil
}
