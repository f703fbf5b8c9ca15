package nspawn

import (
	"context"
	"fmt"
	"os"
	"os/exec"
	"strings"
	"time"

	"golang.org/x/sys/unix"

	"github.com/muster-cloud/muster/agent/nspawn/internal/machine"
	"github.com/muster-cloud/muster/internal/sys/diskreserve"
	"github.com/muster-cloud/muster/internal/sys/distro"
	"github.com/muster-cloud/muster/model"
)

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

// awaitDetached waits up to 5 s until the kernel has cleared the loop device, because the machine's last process has
// only just ended.
func awaitDetached(r machine.Record, ctx context.Context) {
	if r.Spec.DiskLimitMB == 0 {
		return
	}
	file, err := os.Open(r.LimitFile())
	if err != nil {
		return // it was never created
	}
	defer file.Close()
	bounded, cancel := context.WithTimeout(ctx, 5*time.Second)
	defer cancel()
	// A timeout does no harm: the kernel clears the device later, and the deleted file takes space until then.
	tryLock := func() (bool, error) { return unix.Flock(int(file.Fd()), unix.LOCK_EX|unix.LOCK_NB) == nil, nil }
	_ = machine.Poll(bounded, tryLock)
}

// limitedUsage returns the used bytes of a disk with a limit. While the machine runs, it asks the file system through
// the root of the machine's process 1.
func limitedUsage(m machine.Machine, r machine.Record) (int64, error) {
	p, err := m.Progress()
	if err != nil || !p.Leader.Alive() {
		var info unix.Stat_t // not mounted: use the allocated size of the sparse file
		err := unix.Stat(r.LimitFile(), &info)
		return info.Blocks * 512, err
	}
	disk, err := diskreserve.Measure(fmt.Sprintf("/proc/%d/root", p.Leader.PID))
	if err != nil {
		return 0, err
	}
	return disk.Used, nil
}
