package isolate

import (
	"os"
	"os/exec"
	"syscall"
)

// Level says which namespaces the tests get.
type Level string

// The levels, from the strongest.
const (
	Privileged Level = "privileged" // network and mounts, made with CAP_SYS_ADMIN and CAP_NET_ADMIN
	User       Level = "user"       // the same in a user namespace, where the caller is root and the only user
	None       Level = "none"
)

// Variable is the environment variable that selects a Level. The default is Privileged for root, so that no test
// changes the machine's network by accident, and BestLevel for others.
const Variable = "TEST_NAMESPACES"

// BestLevel returns the level that Variable selects, or else the strongest one that works. It tries them, because
// seccomp and AppArmor refuse what capabilities seem to allow.
func BestLevel() Level {
	if selected := os.Getenv(Variable); selected != "" {
		return Level(selected)
	}
	for _, level := range []Level{Privileged, User} {
		probe := exec.Command("sh", "-c", "ip link set lo up && mount -n -t tmpfs tmpfs /tmp")
		probe.SysProcAttr = level.attributes(false)
		if probe.Run() == nil {
			return level
		}
	}
	return None
}

func currentLevel() Level {
	if os.Geteuid() == 0 && os.Getenv(Variable) == "" {
		return Privileged
	}
	return BestLevel()
}

func (l Level) attributes(hostNetwork bool) *syscall.SysProcAttr {
	if l == None {
		return nil
	}
	a := &syscall.SysProcAttr{Unshareflags: syscall.CLONE_NEWNS} // Go makes all mounts private
	if !hostNetwork {
		a.Unshareflags |= syscall.CLONE_NEWNET
	}
	if l == User {
		a.Cloneflags = syscall.CLONE_NEWUSER
		a.UidMappings = []syscall.SysProcIDMap{{HostID: os.Geteuid(), Size: 1}}
		a.GidMappings = []syscall.SysProcIDMap{{HostID: os.Getegid(), Size: 1}}
	}
	return a
}
