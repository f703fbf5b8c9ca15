package main

import (
	"errors"
	"os"
	"runtime"
	"slices"
	"strconv"
	"strings"
	"syscall"

	"github.com/muster-cloud/muster/agent/internal/pid1"
)

// Places of a starter.
const (
	placeBeside = "beside" // in the namespaces of muster-init
	placeFirst  = "first"  // process 1 of new PID and mount namespaces
	placeJoined = "joined" // in those of another process
)

// forkStarter starts the starter of a process. With Policy.Nested, no program shares the namespaces of muster-init,
// which then has more capabilities: a command joins the oldest entrypoint or service, or gets its own if none runs.
func (s *server) forkStarter(c *child, files []uintptr) (int, error) {
	attributes := &syscall.ProcAttr{Files: files, Sys: &syscall.SysProcAttr{Setsid: true, Setctty: c.Terminal}}
	drop := strconv.FormatUint(s.policy.Own&^s.policy.Programs, 16)
	fork := func(place string) (int, error) {
		return syscall.ForkExec("/proc/self/exe", []string{"muster-init", starterArgument, place, drop}, attributes)
	}
	if !s.policy.Nested {
		return fork(placeBeside)
	}
	if oldest := s.oldestProgram(); c.Kind == pid1.Command && oldest != 0 {
		dir := "/proc/" + strconv.Itoa(oldest) + "/ns/"
		if mounts, err := os.Open(dir + "mnt"); err == nil { // else it is ending
			defer mounts.Close()
			attributes.Files = append(files, mounts.Fd())
			return forkIn(dir+"pid", func() (int, error) { return fork(placeJoined) })
		}
	}
	attributes.Sys.Cloneflags = syscall.CLONE_NEWPID | syscall.CLONE_NEWNS
	return fork(placeFirst)
}

// oldestProgram returns the PID of the entrypoint or service that has run longest, or 0. One whose starter is still
// at work does not count, because its /proc is not ready.
func (s *server) oldestProgram() (oldest int) {
	for pid, c := range s.children {
		if c.Kind == pid1.Command || c.status != nil || oldest != 0 && c.number > s.children[oldest].number {
			continue
		}
		if program, _ := os.Readlink("/proc/" + strconv.Itoa(pid) + "/exe"); program != s.program {
			oldest = pid
		}
	}
	return oldest
}

// forkIn calls fork on a thread whose children are in a PID namespace.
func forkIn(namespace string, fork func() (int, error)) (int, error) {
	enter := func(path string) error {
		f, err := os.Open(path)
		if err != nil {
			return err
		}
		defer f.Close()
		return setNamespace(f.Fd(), syscall.CLONE_NEWPID)
	}
	runtime.LockOSThread()
	defer func() {
		if enter("/proc/self/ns/pid") == nil { // else the thread ends with its goroutine
			runtime.UnlockOSThread()
		}
	}()
	if err := enter(namespace); err != nil {
		return 0, err
	}
	return fork()
}

func setNamespace(fd, kind uintptr) error {
	call := uintptr(308) // package syscall lacks it for amd64
	if runtime.GOARCH == "arm64" {
		call = 268
	}
	if _, _, errno := syscall.RawSyscall(call, fd, kind, 0); errno != 0 {
		return os.NewSyscallError("setns", errno)
	}
	return nil
}

// takePlace gives the thread of a starter the /proc of its PID namespace.
func takePlace(place string) error {
	switch place {
	case placeFirst:
		return replaceProc()
	case placeJoined:
		syscall.CloseOnExec(mountsFD)
		return errors.Join(syscall.Unshare(syscall.CLONE_FS), setNamespace(mountsFD, syscall.CLONE_NEWNS))
	}
	return nil
}

// replaceProc mounts a new /proc, with the mounts that hide or protect parts of the old one.
func replaceProc() error {
	table, err := os.ReadFile("/proc/self/mountinfo")
	mount := func(from, to, kind string, flags uintptr) {
		if err == nil {
			err = os.NewSyscallError("mount "+to, syscall.Mount(from, to, kind, flags, ""))
		}
	}
	mount("", "/", "", syscall.MS_SLAVE|syscall.MS_REC)
	mount("proc", pid1.Staging, "proc", syscall.MS_NOSUID|syscall.MS_NODEV|syscall.MS_NOEXEC)
	for _, path := range mountsInProc(string(table)) {
		to := pid1.Staging + strings.TrimPrefix(path, "/proc")
		if syscall.Mount(path, to, "", syscall.MS_BIND|syscall.MS_REC, "") != nil {
			mount(os.DevNull, to, "", syscall.MS_BIND) // a deleted file, as at /proc/kmsg, cannot be mounted again
		}
	}
	if err == nil {
		err = syscall.Unmount("/proc", syscall.MNT_DETACH)
	}
	mount(pid1.Staging, "/proc", "", syscall.MS_MOVE)
	return err
}

// mountsInProc returns the mount points below /proc that are not below another one.
func mountsInProc(mountinfo string) (paths []string) {
	for line := range strings.Lines(mountinfo) {
		if fields := strings.Fields(line); len(fields) > 4 && strings.HasPrefix(fields[4], "/proc/") {
			paths = append(paths, fields[4])
		}
	}
	slices.Sort(paths)
	return slices.DeleteFunc(slices.Compact(slices.Clone(paths)), func(path string) bool {
		return slices.ContainsFunc(paths, func(above string) bool { return strings.HasPrefix(path, above+"/") })
	})
}
