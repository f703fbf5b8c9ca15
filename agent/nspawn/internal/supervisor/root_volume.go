package supervisor

import (
	"fmt"

	"golang.org/x/sys/unix"

	"github.com/muster-cloud/muster/agent/nspawn/internal/firstboot"
	"github.com/muster-cloud/muster/agent/nspawn/internal/machine"
	"github.com/muster-cloud/muster/agent/nspawn/internal/userns"
)

// mountRootVolume mounts the root of a persistent instance. mapping is nil without a user namespace.
func mountRootVolume(mapping *userns.Mapping, r machine.Record, target string) error {
	var err error
	if mapping != nil {
		err = mapping.Mount(r.Root, target)
	} else {
		err = unix.Mount(r.Root, target, "", unix.MS_BIND, "")
	}
	if err == nil { // the options of the node's disk would break sudo, and a later mount would split the writes
		err = unix.MountSetattr(unix.AT_FDCWD, target, 0, &unix.MountAttr{
			Attr_set:    unix.MOUNT_ATTR_NODEV,
			Attr_clr:    unix.MOUNT_ATTR_NOSUID | unix.MOUNT_ATTR_NOEXEC,
			Propagation: unix.MS_PRIVATE,
		})
	}
	if err != nil {
		return fmt.Errorf("mount the volume %s: %w", r.Spec.Root.Volume, err)
	}
	return nil
}

func completeRootVolume(m machine.Machine, r machine.Record) error {
	root := machine.Rootfs(m.Path("root"))
	if err := applyFirstBoot(root, r); err != nil {
		return err
	}
	if err := replaceCopiedKeys(m, r); err != nil {
		return err
	}
	return firstboot.TakeOver(root, r)
}
