package supervisor

import (
	"errors"
	"fmt"
	"io/fs"
	"os"
	"slices"
	"strings"

	"golang.org/x/sys/unix"

	"github.com/muster-cloud/muster/agent/nspawn/internal/machine"
	"github.com/muster-cloud/muster/internal/text/lazy"
	"github.com/muster-cloud/muster/model"
)

// completeRoot adds to the mounted root of a machine the files that its image cannot bring or may lack.
func completeRoot(r machine.Rootfs, launch machine.Record) error {
	for _, name := range []string{"/usr", "/etc"} { // systemd-nspawn refuses a tree without /usr
		err := os.Mkdir(string(r)+name, 0o755)
		if err == nil {
			err = os.Chmod(string(r)+name, 0o755) // regardless of the umask
		}
		if err != nil && !errors.Is(err, fs.ErrExist) {
			return fmt.Errorf("create its %s: %w", name, err)
		}
	}
	if err := errors.Join(checkMountPoints(r, launch.Spec.Volumes), checkFileMounts(r, launch)); err != nil {
		return err
	}
	if launch.HasTmpOnDisk() && os.Mkdir(string(r)+"/tmp", 0o700) == nil {
		if err := os.Chmod(string(r)+"/tmp", fs.ModeSticky|0o777); err != nil {
			return err
		}
	}
	if launch.IsContainer() {
		for _, v := range launch.Spec.Volumes {
			if isRun(r, v.Path) {
				return fmt.Errorf("no volume can be mounted at %s, which is /run: choose a directory below it", v.Path)
			}
		}
		return completeContainer(r)
	}
	if launch.HasTmpOnDisk() {
		shareTmp(r)
	}
	switch {
	case launch.Spec.Root != nil && !launch.Spec.Rescue:
		return completeRootVolume(r, launch)
	case launch.Boot:
		return applyFirstBoot(r, launch)
	case launch.Spec.Rescue:
		return repairMachineID(r)
	}
	return nil
}

// shareTmp lets all users write to /tmp, as to the file system of systemd-nspawn, on which system images may rely.
func shareTmp(r machine.Rootfs) {
	if tmp, _ := r.Dir("/tmp"); tmp != nil {
		_ = tmp.Chmod(".", fs.ModeSticky|0o777) // a machine must start with a full disk too
		_ = tmp.Close()
	}
}

// machineID matches the contents of /etc/machine-id that systemd-nspawn accepts, and one of only zeros.
var machineID = lazy.Regexp(`^(|[0-9a-f]{32}\n?)$`)

// completeContainer creates the files that Docker adds to an image.
func completeContainer(r machine.Rootfs) error {
	// These may exist, and a machine must start with a full disk too.
	_ = unix.Mknod(string(r)+"/.dockerenv", unix.S_IFREG|0o644, 0)
	if etc, _ := r.Dir("/etc"); etc != nil {
		_ = etc.Symlink("/proc/mounts", "mtab")
		_ = etc.Close()
	}
	return repairMachineID(r)
}

// repairMachineID empties a machine ID that systemd-nspawn would refuse.
func repairMachineID(r machine.Rootfs) error {
	id, err := r.Text("/etc/machine-id", 64)
	if err != nil || !machineID().MatchString(id) || strings.HasPrefix(id, strings.Repeat("0", 32)) {
		return r.ReplaceFile("/etc", "machine-id", "", 0o444)
	}
	return nil
}

// isRun reports whether a path leads to /run, as /var/run does.
func isRun(r machine.Rootfs, path string) bool { return isSameFile(r, path, "/run") }

func isSameFile(r machine.Rootfs, one, other string) bool {
	var infos []fs.FileInfo
	for _, name := range []string{one, other} {
		if f, err := r.Locate(name); err == nil {
			if info, err := f.Stat(); err == nil {
				infos = append(infos, info)
			}
			_ = f.Close()
		}
	}
	return len(infos) == 2 && os.SameFile(infos[0], infos[1])
}

// checkMountPoints refuses a named volume at or below a file, unless another mount hides that file.
func checkMountPoints(r machine.Rootfs, volumes []model.VolumeMount) error {
	for _, v := range volumes {
		hides := func(o model.VolumeMount) bool { return o.Path != v.Path && model.Within(v.Path, o.Path) }
		if v.Name == "" || v.Subpath != "" || slices.ContainsFunc(volumes, hides) {
			continue
		}
		if f, err := r.Locate(v.Path + "/"); err == nil {
			_ = f.Close()
		} else if errors.Is(err, unix.ENOTDIR) {
			return fmt.Errorf("the volume %s cannot be mounted at %s: the image has a file on that path; "+
				"choose a directory", v.Name, v.Path)
		}
	}
	return nil
}
