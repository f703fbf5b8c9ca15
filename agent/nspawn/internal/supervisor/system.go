package supervisor

import (
	"errors"
	"fmt"
	"path"
	"strings"

	"golang.org/x/sys/unix"

	"github.com/muster-cloud/muster/agent/nspawn/internal/machine"
)

// minRunMB leaves room for the 16 MiB that systemd wants free in /run for a reload.
const minRunMB = 32

// completeSystem prepares the file systems in memory of a booted system, before anything of the image runs.
func completeSystem(r machine.Record, leader machine.Process) error {
	if !r.IsBootedSystem() {
		return nil
	}
	err := insidePrivileged(leader, func() error {
		// No kill frees these, so together they leave a quarter of the memory.
		shmMB, runMB := r.Spec.MemoryMB/2, max(r.Spec.MemoryMB/4, minRunMB)
		return errors.Join(limitTmpfs("/dev/shm", shmMB), limitTmpfs("/run", runMB))
	})
	if err != nil {
		return err
	}
	root := machine.Rootfs(fmt.Sprintf("/proc/%d/root", leader.PID))
	return r.Shift().RunAsRoot(func() (err error) {
		for dir, text := range systemdDropIns(r) {
			dir = path.Join("/run/systemd", dir)
			err = errors.Join(err, root.MakeDir(dir, 0o755), root.ReplaceFile(dir, "00-muster.conf", text, 0o644))
		}
		return err
	})
}

// limitTmpfs resizes a mount of systemd-nspawn.
func limitTmpfs(at string, sizeMB int) error {
	err := unix.Mount("", at, "", unix.MS_REMOUNT|unix.MS_NOSUID|unix.MS_NODEV, fmt.Sprintf("size=%dm", sizeMB))
	if err != nil {
		return fmt.Errorf("limit the size of its %s: %w", at, err)
	}
	return nil
}

// systemdDropIns returns settings by their directory. They are in /run, so the owner's settings in /etc override them.
func systemdDropIns(r machine.Record) map[string]string {
	dropIns := map[string]string{
		// The fstab of a cloud image names a disk that a container lacks.
		"system/systemd-remount-fs.service.d": "[Service]\nSuccessExitStatus=1\n",
	}
	var servers []string
	for line := range strings.Lines(r.WithSettings(r.ResolvConf)) {
		if words := strings.Fields(line); len(words) > 1 && words[0] == "nameserver" {
			servers = append(servers, words[1])
		}
	}
	if len(servers) > 0 { // systemd-resolved replaces resolv.conf, and no DHCP tells it a server
		dropIns["resolved.conf.d"] = "[Resolve]\nFallbackDNS=\nFallbackDNS=" + strings.Join(servers, " ") +
			"\nResolveUnicastSingleLabel=yes\n"
	}
	return dropIns
}
