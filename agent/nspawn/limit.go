package nspawn

import (
	"context"
	"errors"
	"fmt"
	"io/fs"
	"os"
	"os/exec"
	"path/filepath"
	"strconv"
	"strings"
	"time"

	"golang.org/x/sys/unix"

	"github.com/muster-cloud/muster/internal/distro"
	"github.com/muster-cloud/muster/model"
)

// A disk with a limit is an ext4 file system in a sparse file of that size. The supervisor mounts it through a loop
// device in its own mount namespace. The kernel clears the device after the last unmount, even if the supervisor was
// killed.

func (r record) limitFile() string  { return filepath.Join(r.Disk, "limited.ext4") }
func (r record) limitPoint() string { return filepath.Join(r.Disk, "limited") }

// layers returns the directory with the overlay's layers, which have the files that the payload writes.
func (r record) layers() string {
	if r.Spec.DiskLimitMB > 0 {
		return r.limitPoint()
	}
	return r.Disk
}

// DiskLimits returns an UNAVAILABLE error with the remedy if the host cannot limit disks.
func (d *Driver) DiskLimits(context.Context) error {
	if _, err := exec.LookPath("mkfs.ext4"); err != nil {
		return model.Errorf(model.Unavailable,
			"disks cannot be limited: mkfs.ext4 is not in PATH: %s", distro.Install("e2fsprogs"))
	}
	control, err := os.OpenFile("/dev/loop-control", os.O_RDWR, 0)
	if err != nil {
		return model.Errorf(model.Unavailable,
			"disks cannot be limited: there are no loop devices: run modprobe loop as root, outside of a container: %w",
			err)
	}
	_ = control.Close()
	if !hasFilesystem("ext4") {
		return model.Errorf(model.Unavailable, "disks cannot be limited: the kernel has no ext4: modprobe ext4")
	}
	return nil
}

// hasFilesystem reports whether the kernel has a file system. If necessary, it loads the module.
func hasFilesystem(name string) bool {
	has := func() bool {
		text, err := os.ReadFile("/proc/filesystems")
		return err == nil && strings.Contains(string(text), "\t"+name+"\n")
	}
	if has() {
		return true
	}
	_ = exec.Command("modprobe", name).Run() // has checks the result
	return has()
}

// limit mounts the file system of a disk with a limit. The first time, it creates the file system.
func (r record) limit() error {
	if r.Spec.DiskLimitMB == 0 {
		return nil
	}
	if err := r.makeLimited(); err != nil {
		return fmt.Errorf("limit the disk: %w", err)
	}
	device, err := attach(r.limitFile())
	if err != nil {
		return fmt.Errorf("limit the disk: %w", err)
	}
	defer device.Close()
	if err := os.MkdirAll(r.limitPoint(), 0o700); err != nil {
		return err
	}
	// With discard, files deleted in the machine free space on the host.
	source := fmt.Sprintf("/proc/self/fd/%d", device.Fd())
	if err := unix.Mount(source, r.limitPoint(), "ext4", 0, "discard,noinit_itable"); err != nil {
		return fmt.Errorf("limit the disk: mount %s: %w", r.limitFile(), err)
	}
	return r.makeLayers()
}

// makeLayers creates the directories of the overlay.
func (r record) makeLayers() error {
	for _, name := range []string{"upper", "work"} {
		if err := os.MkdirAll(filepath.Join(r.layers(), name), 0o700); err != nil {
			return err
		}
	}
	return os.Chmod(filepath.Join(r.layers(), "upper"), 0o755) // it becomes the machine's /
}

// makeLimited creates the file system. It appears complete or not at all.
func (r record) makeLimited() error {
	if exists(r.limitFile()) {
		return nil
	}
	unfinished := r.limitFile() + ".new"
	if err := os.WriteFile(unfinished, nil, 0o600); err != nil {
		return err
	}
	if err := os.Truncate(unfinished, int64(r.Spec.DiskLimitMB)<<20); err != nil {
		return err
	}
	out, err := exec.Command("mkfs.ext4", "-q", "-F", "-m", "0", "-J", "size=4", "-E", "lazy_itable_init=1,lazy_journal_init=1,root_owner=0:0", unfinished).CombinedOutput()
	if errors.Is(err, exec.ErrNotFound) {
		return errors.New("mkfs.ext4 is not in PATH: " + distro.Install("e2fsprogs"))
	}
	if err != nil {
		return fmt.Errorf("mkfs.ext4: %w: %s", err, lastLine(string(out)))
	}
	return os.Rename(unfinished, r.limitFile())
}

// attach returns a loop device for a file. The kernel clears the device once it is neither open nor mounted.
func attach(path string) (*os.File, error) {
	file, err := os.OpenFile(path, os.O_RDWR, 0)
	if err != nil {
		return nil, err
	}
	defer file.Close()
	// The lock belongs to the open file, which the device keeps open. Until the device is cleared, the file system
	// cannot be mounted a second time.
	bounded, cancel := context.WithTimeout(context.Background(), 10*time.Second)
	defer cancel()
	if err := poll(bounded, func() (bool, error) { return unix.Flock(int(file.Fd()), unix.LOCK_EX|unix.LOCK_NB) == nil, nil }); err != nil {
		return nil, fmt.Errorf("%s is still mounted", path)
	}
	for {
		device, err := freeLoop(filepath.Dir(path))
		if err != nil {
			return nil, err
		}
		config := unix.LoopConfig{Fd: uint32(file.Fd())}
		config.Info.Flags = unix.LO_FLAGS_AUTOCLEAR
		copy(config.Info.File_name[:], "muster")
		err = unix.IoctlLoopConfigure(int(device.Fd()), &config)
		if err == nil {
			return device, nil
		}
		_ = device.Close()
		if !errors.Is(err, unix.EBUSY) || bounded.Err() != nil { // busy: another process took the device first
			return nil, fmt.Errorf("set up a loop device: %w", err)
		}
	}
}

// unlimit unmounts the file system of a disk with a limit.
func (r record) unlimit() error {
	if r.Spec.DiskLimitMB == 0 {
		return nil
	}
	return detach(r.limitPoint())
}

// awaitDetached waits up to 5 s until the kernel has cleared the loop device, because the machine's last process has
// only just ended.
func (r record) awaitDetached(ctx context.Context) {
	if r.Spec.DiskLimitMB == 0 {
		return
	}
	file, err := os.Open(r.limitFile())
	if err != nil {
		return // it was never created
	}
	defer file.Close()
	bounded, cancel := context.WithTimeout(ctx, 5*time.Second)
	defer cancel()
	// A timeout does no harm: the kernel clears the device later, and the deleted file takes space until then.
	_ = poll(bounded, func() (bool, error) { return unix.Flock(int(file.Fd()), unix.LOCK_EX|unix.LOCK_NB) == nil, nil })
}

// freeLoop opens an unused loop device. In a container without a node for that device, it creates a temporary node in
// dir.
func freeLoop(dir string) (*os.File, error) {
	control, err := os.OpenFile("/dev/loop-control", os.O_RDWR, 0)
	if err != nil {
		return nil, fmt.Errorf("there are no loop devices: %w", err)
	}
	defer control.Close()
	n, err := unix.IoctlRetInt(int(control.Fd()), unix.LOOP_CTL_GET_FREE)
	if err != nil {
		return nil, fmt.Errorf("find a loop device: %w", err)
	}
	device, err := os.OpenFile("/dev/loop"+strconv.Itoa(n), os.O_RDWR, 0)
	if !errors.Is(err, fs.ErrNotExist) {
		return device, err
	}
	node := filepath.Join(dir, "loop")
	_ = os.Remove(node)
	const loopMajor = 7
	if err := unix.Mknod(node, unix.S_IFBLK|0o600, int(unix.Mkdev(loopMajor, uint32(n)))); err != nil {
		return nil, fmt.Errorf("create the device node of loop device %d: %w", n, err)
	}
	defer os.Remove(node)
	return os.OpenFile(node, os.O_RDWR, 0)
}

// limitedUsage returns the used bytes of a disk with a limit. While the machine runs, it asks the file system through
// the root of the machine's process 1.
func (m machine) limitedUsage(r record) (int64, error) {
	p, err := m.progress()
	if err != nil || !p.Leader.Alive() {
		var info unix.Stat_t // not mounted: use the allocated size of the sparse file
		err := unix.Stat(r.limitFile(), &info)
		return info.Blocks * 512, err
	}
	var disk unix.Statfs_t
	if err := unix.Statfs(fmt.Sprintf("/proc/%d/root", p.Leader.PID), &disk); err != nil {
		return 0, err
	}
	return int64(disk.Blocks-disk.Bfree) * disk.Bsize, nil
}
