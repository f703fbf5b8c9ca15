package supervisor

import (
	"errors"
	"fmt"
	"os"
	"strings"

	"golang.org/x/sys/unix"
)

// maskedPaths describe the node. A machine with muster-init sees them empty, as in Docker.
const maskedPaths = "/proc/acpi /proc/asound /proc/interrupts /proc/kcore /proc/keys /proc/latency_stats " +
	"/proc/sched_debug /proc/scsi /proc/timer_list /proc/timer_stats /sys/devices/virtual/powercap /sys/firmware"

// maskPaths hides maskedPaths, and makes the cgroups read-only. The thread has to be in a machine in which nothing of
// the image runs yet.
func maskPaths() error {
	var null unix.Stat_t
	err := unix.Lstat(os.DevNull, &null)
	if err != nil || null.Mode&unix.S_IFMT != unix.S_IFCHR || null.Rdev != unix.Mkdev(1, 3) {
		return errors.New("a symbolic link in its image or a volume replaces /dev/null: remove the link")
	}
	for path := range strings.FieldsSeq(maskedPaths) {
		info, err := os.Stat(path)
		if err != nil { // this kernel lacks it
			continue
		}
		if info.IsDir() {
			err = unix.Mount("tmpfs", path, "tmpfs", unix.MS_RDONLY, "mode=0555")
		} else {
			err = unix.Mount(os.DevNull, path, "", unix.MS_BIND, "")
		}
		if err != nil && !errors.Is(err, unix.ENOENT) { // systemd-nspawn has mounted a deleted file there
			return fmt.Errorf("hide %s: %w", path, err)
		}
	}
	readOnly := &unix.MountAttr{Attr_set: unix.MOUNT_ATTR_RDONLY}
	if err := unix.MountSetattr(unix.AT_FDCWD, "/sys/fs/cgroup", unix.AT_RECURSIVE, readOnly); err != nil {
		return fmt.Errorf("make /sys/fs/cgroup read-only: %w", err)
	}
	return nil
}
