package supervisor

import (
	"cmp"
	"errors"
	"fmt"
	"os"
	"path/filepath"
	"strings"

	"golang.org/x/sys/unix"

	"github.com/muster-cloud/muster/agent/nspawn/internal/machine"
	"github.com/muster-cloud/muster/agent/nspawn/internal/mounts"
	"github.com/muster-cloud/muster/agent/nspawn/internal/userns"
	"github.com/muster-cloud/muster/internal/sys/thread"
	"github.com/muster-cloud/muster/model"
)

// shmArgument returns the argument of systemd-nspawn for shared memory.
func shmArgument(r machine.Record, options []string) string {
	sizeKB := cmp.Or(machine.OrZero(r.Spec.Runtime.ShmSizeMB)<<10, mounts.DefaultTmpfsKB(r))
	defaults := fmt.Sprintf("--tmpfs=%s:nosuid,mode=1777,size=%dk", mounts.ShmDir, sizeKB)
	return strings.Join(append([]string{defaults}, options...), ",")
}

// adjustRun applies size, owner and mode of a tmpfs at /run, which is one already. The thread has to be in the machine.
func adjustRun(shift userns.Shift, options []string) (err error) {
	for _, option := range options {
		var n int
		has := func(format string) bool { _, err := fmt.Sscanf(option, format, &n); return err == nil }
		switch {
		case has("uid=%d"):
			err = os.Chown("/run", shift.OnNode(n), -1)
		case has("gid=%d"):
			err = os.Chown("/run", -1, shift.OnNode(n))
		case has("mode=%o"):
			err = unix.Chmod("/run", uint32(n))
		case has("size=%d"), has("nr_inodes=%d"):
			err = unix.Mount("", "/run", "", unix.MS_REMOUNT|unix.MS_NOSUID|unix.MS_NODEV, option)
		}
		if err != nil {
			return fmt.Errorf("apply the option %s of the tmpfs /run: %w", option, err)
		}
	}
	return nil
}

// applySettings completes a machine whose muster-init runs, before anything of the image does.
func applySettings(r machine.Record, plan *mounts.Plan, leader machine.Process) error {
	if err := setSysctls(leader, r.Shift(), r.Spec.Runtime.Sysctls...); err != nil {
		return err
	}
	return insidePrivileged(leader, func() error {
		err := errors.Join(maskPaths(), createDevices(r.Devices),
			adjustRun(r.Shift(), plan.RunOptions), chownShm(r.Shift(), plan.ShmOptions))
		if err != nil || !machine.OrZero(r.Spec.Runtime.ReadOnly) {
			return err
		}
		readOnly := &unix.MountAttr{Attr_set: unix.MOUNT_ATTR_RDONLY}
		return os.NewSyscallError("make its root read-only", unix.MountSetattr(unix.AT_FDCWD, "/", 0, readOnly))
	})
}

// setSysctls sets kernel parameters in the namespaces of a machine. It uses the node's /proc, which is writable.
func setSysctls(leader machine.Process, shift userns.Shift, entries ...string) error {
	pidfd, err := leader.Open()
	if pidfd < 0 {
		return cmp.Or(err, machine.ErrMachineEnded)
	}
	defer unix.Close(pidfd)
	for _, entry := range entries {
		name, value, err := model.ParseSysctl(entry)
		if err != nil {
			return err
		}
		if name == "net.ipv4.ping_group_range" {
			value = shiftGroupRange(shift, value)
		}
		err = writeSysctl(pidfd, 0, name, value)
		if errors.Is(err, unix.EACCES) && shift != 0 { // newer kernels give those of IPC to root of the machine
			err = writeSysctl(pidfd, shift, name, value)
		}
		if err != nil {
			return fmt.Errorf("set the sysctl %s: %w: correct it, or set it on the node", entry, err)
		}
	}
	return nil
}

func writeSysctl(leader int, writer userns.Shift, name, value string) error {
	return thread.Run(func() error {
		if err := unix.Setns(leader, unix.CLONE_NEWNET|unix.CLONE_NEWIPC|unix.CLONE_NEWUTS); err != nil {
			return fmt.Errorf("enter its namespaces: %w", err)
		}
		if err := writer.BecomeRoot(); err != nil {
			return err
		}
		err := os.WriteFile("/proc/sys/"+strings.ReplaceAll(name, ".", "/"), []byte(value), 0)
		return cmp.Or(errors.Unwrap(err), err) // without the path
	})
}

// createDevices creates the files of devices. The thread has to be in the machine.
func createDevices(all []machine.Device) error {
	unix.Umask(0)
	for _, d := range all {
		_ = os.Remove(d.Path) // systemd-nspawn creates some, such as /dev/net/tun
		err := errors.Join(os.MkdirAll(filepath.Dir(d.Path), 0o755), unix.Mknod(d.Path, d.Mode, int(d.Number)))
		if err = errors.Join(err, os.Lchown(d.Path, d.UID, d.GID)); err != nil {
			return fmt.Errorf("create the device %s: %w", d.Path, err)
		}
	}
	return nil
}
