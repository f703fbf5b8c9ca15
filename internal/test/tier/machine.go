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

// Need is the name of a program, or one of the constants below. internal/build/setup.sh installs the programs of each
// tier.
type Need string

// The values are those that a skipped test prints.
const (
	Root          Need = "root with CAP_SYS_ADMIN, CAP_NET_ADMIN, writable cgroups and iproute2"
	ContainerRoot Need = "root with CAP_CHOWN, CAP_DAC_OVERRIDE, CAP_FOWNER and CAP_SYS_CHROOT"
	Namespaces    Need = "iproute2, and the right to create namespaces"
	SharedMemory  Need = "256 MiB of room in /dev/shm"
	Internet      Need = "the internet"
	IPv6          Need = "IPv6 on loopback"
	Browser       Need = "chromium-headless-shell"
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
	m := inspectMachine()
	return m, errors.Join(err, os.Setenv(isolate.Variable, string(m.Isolation)))
}

func inspectMachine() Machine {
	var sets [2]unix.CapUserData
	_ = unix.Capget(&unix.CapUserHeader{Version: unix.LINUX_CAPABILITY_VERSION_3}, &sets[0]) // an error leaves none
	canWrite := func(hierarchy string) bool { return unix.Access(hierarchy+"/cgroup.procs", unix.W_OK) == nil }
	return Machine{
		User:         os.Geteuid(),
		Capabilities: sets[0].Effective,
		Isolation:    isolate.BestLevel(),
		HasCgroups:   canWrite("/sys/fs/cgroup") || canWrite("/sys/fs/cgroup/memory"),
	}
}

// Lacks reports whether a need is unmet. A program may be in PATH or where internal/build/conda.sh installs it.
func (m Machine) Lacks(need Need) bool {
	switch need {
	case Root:
		return m.User != 0 || m.Isolation != isolate.Privileged || !m.HasCgroups
	case ContainerRoot:
		const wanted = 1<<unix.CAP_CHOWN | 1<<unix.CAP_DAC_OVERRIDE | 1<<unix.CAP_FOWNER | 1<<unix.CAP_SYS_CHROOT
		return m.Capabilities&wanted != wanted
	case SharedMemory:
		var fs unix.Statfs_t
		return unix.Statfs("/dev/shm", &fs) != nil || fs.Bavail*uint64(fs.Bsize) < 256<<20
	case IPv6:
		return !hasIPv6()
	case Internet:
		return false // only the download can tell
	case Namespaces:
		return m.Isolation == isolate.None
	}
	cache, _ := os.UserCacheDir()
	installed, _ := filepath.Glob(filepath.Join(cache, "muster-build", "*", "bin", string(need)))
	_, err := exec.LookPath(string(need))
	return err != nil && len(installed) == 0
}

func hasIPv6() bool {
	listener, err := net.Listen("tcp6", "[::1]:0")
	if err != nil {
		return false
	}
	return listener.Close() == nil
}
