package main

import (
	"errors"
	"io"
	"os"
	"runtime"
	"strconv"
	"syscall"

	"github.com/muster-cloud/muster/agent/internal/pid1"
)

// Descriptors of a starter, after the standard ones.
const orderFD, pairFD, mountsFD = 3, 4, 5

// oomScore is above that of process 1, so that the kernel kills any other process of the instance first.
const oomScore = "750"

// start executes an order as soon as the supervisor has moved this process into its cgroup. It returns after an error.
func start(place, drop string) {
	runtime.LockOSThread() // namespaces and capabilities belong to a thread
	syscall.CloseOnExec(orderFD)
	syscall.CloseOnExec(pairFD)
	pair := os.NewFile(pairFD, "pair")
	answer := make([]byte, 1)
	if _, err := pair.Write([]byte{pid1.Waiting}); err != nil {
		return
	}
	if _, err := pair.Read(answer); err != nil || answer[0] != pid1.Proceed {
		return
	}
	errno, ok := errors.AsType[syscall.Errno](execute(place, drop))
	if !ok {
		errno = syscall.EINVAL
	}
	_, _ = pair.Write([]byte{byte(errno)})
}

func execute(place, drop string) error {
	text, err := io.ReadAll(os.NewFile(orderFD, "order"))
	if err != nil {
		return err
	}
	o, err := pid1.ParseOrder(text)
	if err != nil {
		return err
	}
	for fd := range 3 { // so that every user can open /dev/stdout and its like
		var info syscall.Stat_t
		if syscall.Fstat(fd, &info) == nil && info.Mode&syscall.S_IFMT == syscall.S_IFIFO {
			_ = syscall.Fchmod(fd, 0o666)
		} else if info.Mode&syscall.S_IFMT == syscall.S_IFCHR && info.Rdev>>8&0xfff == terminalMajor {
			_ = syscall.Fchown(fd, int(o.IDs[0]), -1)
		}
	}
	_ = os.WriteFile("/proc/self/oom_score_adj", []byte(oomScore), 0) // raising it needs no privilege
	if err := takePlace(place); err != nil {
		_, _ = os.Stderr.WriteString("muster-init: " + err.Error() + "\n")
		return syscall.EINVAL
	}
	dropped, err := strconv.ParseUint(drop, 16, 64)
	if err != nil {
		return err
	}
	if errno := dropBounding(dropped); errno != 0 {
		return errno
	}
	var groups []int
	for _, id := range o.IDs[2:] {
		groups = append(groups, int(id))
	}
	if err := errors.Join(syscall.Chdir(o.Dir), syscall.Setgroups(groups), syscall.Setgid(int(o.IDs[1]))); err != nil {
		return err
	}
	if err := syscall.Setuid(int(o.IDs[0])); err != nil {
		return err
	}
	return syscall.Exec(o.Path, o.Args, o.Env)
}
