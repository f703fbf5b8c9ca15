package nspawn

import (
	"cmp"
	"errors"
	"fmt"
	"os"
	"slices"
	"strings"

	"golang.org/x/sys/unix"

	"github.com/muster-cloud/muster/internal/thread"
	"github.com/muster-cloud/muster/model"
)

// ownProcesses is the room above Runtime.PidsLimit for the threads of muster-init and the supervisors, and for
// commands.
const ownProcesses = 256

func orZero[T any](setting *T) (value T) {
	if setting != nil {
		value = *setting
	}
	return value
}

// planSettings records what the runtime settings of a machine need from the node. It refuses a setting without an
// effect.
func (d *Driver) planSettings(r *record) (err error) {
	s := r.Spec.Runtime
	if s.PidsLimit != nil {
		r.Limits.Processes = max(r.Limits.Processes, *s.PidsLimit+ownProcesses)
	}
	if names := s.ContainerOnly(); r.Init == nil && len(names) > 0 {
		return model.Errorf(model.Invalid, "the image %s is a file tree or boots systemd: leave out %s, "+
			"or use a container image", r.Spec.Image, strings.Join(names, ", "))
	}
	for _, entry := range s.Tmpfs {
		at, _, _ := model.ParseTmpfs(entry) // validated
		if slices.ContainsFunc(r.Binds, func(b bind) bool { return b.At == at }) {
			return model.Errorf(model.Invalid, "%s has both a volume and a tmpfs: leave one out; "+
				"for a VOLUME of an app's image, add --temporary-volume %[1]s", at)
		}
	}
	r.Devices, err = d.findDevices(s.Devices)
	return err
}

// tmpfsArguments returns the arguments of systemd-nspawn for file systems in memory.
func (r record) tmpfsArguments(root rootfs) (args []string) {
	// No kill frees shared memory, so by default a full one leaves room for process 1.
	halfKB := r.Spec.MemoryMB * 512
	shm := fmt.Sprintf("--tmpfs=/dev/shm:nosuid,mode=1777,size=%dk",
		cmp.Or(orZero(r.Spec.Runtime.ShmSizeMB)<<10, halfKB))
	for _, entry := range r.Spec.Runtime.Tmpfs {
		at, options, _ := model.ParseTmpfs(entry) // validated
		defaults := []string{"noexec", "nosuid", fmt.Sprintf("mode=%o,size=%dk", root.modeOf(at, 0o1777), halfKB)}
		arg := "--tmpfs=" + strings.ReplaceAll(at, `\`, `\\`) + ":" + strings.Join(append(defaults, options...), ",")
		switch {
		case at == "/dev/shm":
			shm = strings.Join(append([]string{shm}, options...), ",")
		case at != "/run" && !root.isRun(at): // see adjustRun
			args = append(args, arg)
		}
	}
	return append(args, shm)
}

// adjustRun applies size, owner and mode of a tmpfs at /run, which is one already. The thread has to be in the machine.
func (r record) adjustRun() (err error) {
	for _, entry := range r.Spec.Runtime.Tmpfs {
		at, options, _ := model.ParseTmpfs(entry) // validated
		if !rootfs("/").isRun(at) {
			continue
		}
		for _, option := range options {
			var n int
			has := func(format string) bool { _, err := fmt.Sscanf(option, format, &n); return err == nil }
			switch {
			case has("uid=%d"):
				err = errors.Join(err, os.Chown("/run", n, -1))
			case has("gid=%d"):
				err = errors.Join(err, os.Chown("/run", -1, n))
			case has("mode=%o"):
				err = errors.Join(err, unix.Chmod("/run", uint32(n)))
			case has("size=%d"), has("nr_inodes=%d"):
				err = errors.Join(err, unix.Mount("", "/run", "", unix.MS_REMOUNT|unix.MS_NOSUID|unix.MS_NODEV, option))
			}
		}
		if err != nil {
			return fmt.Errorf("apply the options of the tmpfs %s: %w", entry, err)
		}
	}
	return nil
}

// applySettings completes a machine whose muster-init runs, before anything of the image does.
func (r record) applySettings(leader process) error {
	if err := setSysctls(leader, r.Spec.Runtime.Sysctls...); err != nil {
		return err
	}
	return insidePrivileged(leader, func() error {
		err := errors.Join(maskPaths(), createDevices(r.Devices), r.adjustRun())
		if err != nil || !orZero(r.Spec.Runtime.ReadOnly) {
			return err
		}
		readOnly := &unix.MountAttr{Attr_set: unix.MOUNT_ATTR_RDONLY}
		return os.NewSyscallError("make its root read-only", unix.MountSetattr(unix.AT_FDCWD, "/", 0, readOnly))
	})
}

// setSysctls sets kernel parameters in the namespaces of a machine. It uses the node's /proc, which is writable.
func setSysctls(leader process, entries ...string) error {
	pidfd, err := leader.Open()
	if pidfd < 0 {
		return cmp.Or(err, errMachineEnded)
	}
	defer unix.Close(pidfd)
	return thread.Run(func() error {
		if err := unix.Setns(pidfd, unix.CLONE_NEWNET|unix.CLONE_NEWIPC|unix.CLONE_NEWUTS); err != nil {
			return fmt.Errorf("enter its namespaces: %w", err)
		}
		for _, entry := range entries {
			name, value, err := model.ParseSysctl(entry)
			if err != nil {
				return err
			}
			if err := os.WriteFile("/proc/sys/"+strings.ReplaceAll(name, ".", "/"), []byte(value), 0); err != nil {
				return fmt.Errorf("set the sysctl %s: %w: correct it, or set it on the node", entry, errors.Unwrap(err))
			}
		}
		return nil
	})
}

// setUlimits sets resource limits of a process.
func setUlimits(pid int, entries []string) error {
	for _, entry := range entries {
		limit, _ := model.ParseUlimit(entry) // validated
		if err := unix.Prlimit(pid, limit.Resource, &unix.Rlimit{Cur: limit.Soft, Max: limit.Hard}, nil); err != nil {
			return fmt.Errorf("set the ulimit %s: %w: choose a limit that the node allows", entry, err)
		}
	}
	return nil
}

// withGroups adds groups to an account. The thread has to be in the machine.
func (a account) withGroups(names []string) (account, error) {
	for _, name := range names {
		gid, err := lookUpGroup(name)
		if err != nil {
			return a, err
		}
		if !slices.Contains(a.groups, gid) {
			a.groups = append(a.groups, gid)
		}
	}
	return a, nil
}
