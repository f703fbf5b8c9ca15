package machine

import (
	"errors"

	"golang.org/x/sys/unix"
)

// RuntimeDir is the directory for locks and sockets of systemd-nspawn. Each supervisor mounts its own there, so that
// nothing remains, however the machine ends.
const RuntimeDir = "/run/systemd/nspawn"

// unmount releases the disk. This happens before the lock is released, so that the next generation finds the disk free.
func (m Machine) unmount(r Record) error {
	return errors.Join(DetachMount(m.Path("root")), r.unlimit())
}

// DetachMount unmounts a path. If nothing is mounted there, it does nothing.
func DetachMount(path string) error {
	err := unix.Unmount(path, unix.MNT_DETACH)
	if errors.Is(err, unix.EINVAL) || errors.Is(err, unix.ENOENT) { // it is not mounted
		return nil
	}
	return err
}
