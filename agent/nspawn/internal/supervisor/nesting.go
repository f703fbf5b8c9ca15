package supervisor

import (
	"encoding/binary"
	"os"

	"golang.org/x/sys/unix"

	"github.com/muster-cloud/muster/agent/internal/pid1"
	"github.com/muster-cloud/muster/agent/nspawn/internal/machine"
	"github.com/muster-cloud/muster/internal/sys/thread"
)

// wholeSysfsDir is where a machine with nesting has a complete sysfs.
const wholeSysfsDir = "/dev/.muster-nesting/sys"

// stageNestingFilter writes the seccomp filter that muster-init adds before it executes systemd.
func stageNestingFilter() error {
	filter, err := binary.Append(nil, binary.NativeEndian, machine.NoKeyringFilter())
	if err != nil {
		return err
	}
	return os.WriteFile(stagedPath(pid1.BootFilterFile), filter, 0o600)
}

// mountWholeSysfs lets containers in a machine mount /sys. In a user namespace, the kernel allows that only beside a
// complete sysfs, and newer versions of systemd-nspawn leave none.
func mountWholeSysfs(leader machine.Process) error {
	return thread.Run(func() error {
		if err := unix.Unshare(unix.CLONE_NEWNET); err != nil { // or it would show the interfaces of the node
			return err
		}
		config, err := unix.Fsopen("sysfs", unix.FSOPEN_CLOEXEC)
		if err != nil {
			return err
		}
		defer unix.Close(config)
		if err := unix.FsconfigCreate(config); err != nil {
			return err
		}
		tree, err := unix.Fsmount(config, unix.FSMOUNT_CLOEXEC, unix.MOUNT_ATTR_RDONLY)
		if err != nil {
			return err
		}
		defer unix.Close(tree)
		if _, err := machine.Enter(leader); err != nil {
			return err
		}
		if err := os.MkdirAll(wholeSysfsDir, 0o700); err != nil {
			return err
		}
		return unix.MoveMount(tree, "", unix.AT_FDCWD, wholeSysfsDir, unix.MOVE_MOUNT_F_EMPTY_PATH)
	})
}
