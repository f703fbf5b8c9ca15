package supervisor

import (
	"fmt"
	"os"
	"slices"
	"strings"

	"golang.org/x/sys/unix"

	"github.com/muster-cloud/muster/agent/nspawn/internal/firstboot"
	"github.com/muster-cloud/muster/agent/nspawn/internal/machine"
	"github.com/muster-cloud/muster/internal/sys/thread"
)

// replaceKeysInVolumes replaces the ssh keys of a clone's users as its sshd will see them: with its own volumes
// mounted. These mounts are in a namespace that ends at once.
func replaceKeysInVolumes(root machine.Rootfs, r machine.Record, keys []string) error {
	return thread.Run(func() error {
		if err := unix.Unshare(unix.CLONE_NEWNS); err != nil {
			return err
		}
		if err := r.Shift().BecomeRoot(); err != nil {
			return err
		}
		for _, n := range clonedVolumes(r) {
			if err := mountInRoot(root, stagedAt(n), r.Binds[n].At); err != nil {
				return fmt.Errorf("mount the volume %s to replace its ssh keys: %w", r.Spec.Volumes[n].Name, err)
			}
		}
		return firstboot.ReplaceKeys(root, keys)
	})
}

// clonedVolumes returns the indexes of the volumes that the server has named after a clone, outer mount points first.
// In any other volume, the keys may be in use by other instances.
func clonedVolumes(r machine.Record) (indexes []int) {
	prefix := strings.ReplaceAll(r.Spec.Hostname, ".", "-") + "-"
	for n, v := range r.Spec.Volumes {
		if strings.HasPrefix(v.Name, prefix) && !v.Shared {
			indexes = append(indexes, n)
		}
	}
	slices.SortFunc(indexes, func(a, b int) int { return strings.Compare(r.Binds[a].At, r.Binds[b].At) })
	return indexes
}

// mountInRoot bind-mounts a directory or file at a path of a machine. It skips a file without a mount point.
func mountInRoot(root machine.Rootfs, source, at string) error {
	if !root.Has(at) {
		if info, err := os.Stat(source); err != nil || !info.IsDir() {
			return err
		}
		if err := root.MakeDir(at, 0o755); err != nil {
			return err
		}
	}
	target, err := root.Locate(at)
	if err != nil {
		return err
	}
	defer target.Close()
	return unix.Mount(source, machine.DescriptorPath(int(target.Fd())), "", unix.MS_BIND, "")
}
