package nspawn

import (
	"errors"
	"fmt"
	"os"
	"time"

	"golang.org/x/sys/unix"
)

// runtimeDir is the directory for locks and sockets of systemd-nspawn. Each supervisor mounts its own there, so that
// nothing remains, however the machine ends.
const runtimeDir = "/run/systemd/nspawn"

// mount mounts the machine's root, an overlay on the image, in the supervisor's own mount namespace.
func (m machine) mount(r record, agent *os.File) error {
	// As slaves, mounts that the host removes disappear here too, and mounts made here are not visible outside.
	if err := unix.Mount("", "/", "", unix.MS_SLAVE|unix.MS_REC, ""); err != nil {
		return fmt.Errorf("make the mounts slaves: %w", err)
	}
	if err := os.MkdirAll(runtimeDir, 0o755); err != nil {
		return err
	}
	if err := unix.Mount("muster", runtimeDir, "tmpfs", unix.MS_NOSUID|unix.MS_NODEV, "mode=0755,size=4m"); err != nil {
		return fmt.Errorf("mount %s: %w", runtimeDir, err)
	}
	if err := errors.Join(r.stage(), r.stageSecrets(agent), r.limit()); err != nil {
		return err
	}
	if err := m.stageFiles(r); err != nil {
		return err
	}
	options := fmt.Sprintf(",upperdir=%s/upper,workdir=%s/work", r.layers(), r.layers())
	deadline := time.Now().Add(2 * time.Second)
	for {
		err := mountOverlay(r.Root, r.Lower, m.path("root"), 0, options)
		if err == nil {
			return nil
		}
		// Busy: the mount of the previous generation is still being removed.
		if !errors.Is(err, unix.EBUSY) || time.Now().After(deadline) {
			return fmt.Errorf("mount an overlay on %s: %w; the state directory must be on a real file system, such as ext4 or xfs, not on an overlay", r.Root, err)
		}
		time.Sleep(5 * time.Millisecond)
	}
}

// unmount releases the disk. This happens before the lock is released, so that the next generation finds the disk free.
func (m machine) unmount(r record) error {
	return errors.Join(detach(m.path("root")), r.unlimit())
}

// detach unmounts a path. If nothing is mounted there, it does nothing.
func detach(path string) error {
	err := unix.Unmount(path, unix.MNT_DETACH)
	if errors.Is(err, unix.EINVAL) || errors.Is(err, unix.ENOENT) { // it is not mounted
		return nil
	}
	return err
}
