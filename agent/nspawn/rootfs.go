package nspawn

import (
	"errors"
	"fmt"
	"io"
	"io/fs"
	"os"
	"slices"
	"strings"

	"golang.org/x/sys/unix"

	"github.com/muster-cloud/muster/internal/lazy"
	"github.com/muster-cloud/muster/model"
)

// rootfs is the path of the root directory of an image or a machine. Its methods resolve symbolic links as the machine
// does, so no link leads out of it.
type rootfs string

// locate returns a descriptor of a path without opening the file, which may be a device or a pipe.
func (r rootfs) locate(path string) (*os.File, error) {
	root, err := os.Open(string(r))
	if err != nil {
		return nil, err
	}
	defer root.Close()
	how := unix.OpenHow{Flags: unix.O_PATH | unix.O_CLOEXEC, Resolve: unix.RESOLVE_IN_ROOT | unix.RESOLVE_NO_MAGICLINKS}
	for attempt := 0; ; attempt++ {
		fd, err := unix.Openat2(int(root.Fd()), path, &how)
		if err == nil {
			return os.NewFile(uintptr(fd), path), nil
		}
		// EAGAIN: something on the host was renamed or mounted while ".." was resolved.
		if !errors.Is(err, unix.EAGAIN) || attempt == 1000 {
			return nil, &fs.PathError{Op: "open", Path: path, Err: err}
		}
	}
}

// has reports whether a path exists.
func (r rootfs) has(path string) bool {
	f, err := r.locate(path)
	return err == nil && f.Close() == nil
}

// modeOf returns the permission bits of a path, or a default if it is missing.
func (r rootfs) modeOf(path string, missing uint32) uint32 {
	f, err := r.locate(path)
	if err != nil {
		return missing
	}
	defer f.Close()
	info, err := f.Stat()
	if err != nil {
		return missing
	}
	return statOf(info).Mode & 0o7777
}

// dir opens a directory. It returns nil if the path does not lead to a directory.
func (r rootfs) dir(path string) (*os.Root, error) {
	f, err := r.locate(path + "/")
	if leadsNowhere(err) {
		return nil, nil
	}
	if err != nil {
		return nil, err
	}
	defer f.Close()
	return os.OpenRoot(descriptorPath(int(f.Fd())))
}

// text reads a file of at most limit bytes. It returns "" if the path does not lead to a regular file.
func (r rootfs) text(path string, limit int64) (string, error) {
	located, err := r.locate(path)
	if leadsNowhere(err) {
		return "", nil
	}
	if err != nil {
		return "", err
	}
	defer located.Close()
	if info, err := located.Stat(); err != nil || !info.Mode().IsRegular() {
		return "", err
	}
	f, err := os.Open(descriptorPath(int(located.Fd())))
	if err != nil {
		return "", err
	}
	defer f.Close()
	text, err := io.ReadAll(io.LimitReader(f, limit+1))
	if int64(len(text)) > limit {
		return "", fmt.Errorf("%s has more than %d bytes", path, limit)
	}
	return string(text), err
}

func leadsNowhere(err error) bool {
	return errors.Is(err, fs.ErrNotExist) || errors.Is(err, unix.ENOTDIR) || errors.Is(err, unix.ELOOP)
}

func descriptorPath(fd int) string { return fmt.Sprintf("/proc/self/fd/%d", fd) }

// replaceFile atomically replaces an entry of a directory by a file. A link is replaced, not followed.
func (r rootfs) replaceFile(dirPath, name, text string, mode fs.FileMode) error {
	dir, err := r.dir(dirPath)
	if dir == nil {
		return errors.Join(fmt.Errorf("%s is not a directory", dirPath), err)
	}
	defer dir.Close()
	unfinished := "." + name + ".muster"
	_ = dir.Remove(unfinished) // left by a crash
	f, err := dir.OpenFile(unfinished, os.O_WRONLY|os.O_CREATE|os.O_EXCL, mode)
	if err != nil {
		return err
	}
	_, err = f.WriteString(text)
	if err = errors.Join(err, f.Chmod(mode), f.Close()); err == nil { // regardless of the umask
		err = dir.Rename(unfinished, name)
	}
	if err != nil {
		return errors.Join(err, dir.Remove(unfinished))
	}
	return nil
}

// complete adds to the mounted root of a machine the files that its image cannot bring or may lack.
func (r rootfs) complete(launch record) error {
	for _, name := range []string{"/usr", "/etc"} { // systemd-nspawn refuses a tree without /usr
		err := os.Mkdir(string(r)+name, 0o755)
		if err == nil {
			err = os.Chmod(string(r)+name, 0o755) // regardless of the umask
		}
		if err != nil && !errors.Is(err, fs.ErrExist) {
			return fmt.Errorf("create its %s: %w", name, err)
		}
	}
	if err := r.setHostname(launch.Spec); err != nil { // a machine must start with a full disk too
		fmt.Fprintln(os.Stderr, "the host name was not written to /etc:", err)
	}
	if err := errors.Join(r.checkMountPoints(launch.Spec.Volumes), r.checkFileMounts(launch)); err != nil {
		return err
	}
	if launch.Init != nil {
		for _, v := range launch.Spec.Volumes {
			if r.isRun(v.Path) {
				return fmt.Errorf("no volume can be mounted at %s, which is /run: choose a directory below it", v.Path)
			}
		}
		return r.completeContainer()
	}
	if len(launch.Command) == 1 && launch.Command[0] == "/"+idleName {
		return r.installIdle()
	}
	return nil
}

// machineID matches the contents of /etc/machine-id that systemd-nspawn accepts, and one of only zeros.
var machineID = lazy.Regexp(`^(|[0-9a-f]{32}\n?)$`)

// completeContainer creates the files that Docker adds to an image, and empties a machine ID that systemd-nspawn would
// refuse.
func (r rootfs) completeContainer() error {
	if os.Mkdir(string(r)+"/tmp", 0o700) == nil {
		if err := os.Chmod(string(r)+"/tmp", fs.ModeSticky|0o777); err != nil {
			return err
		}
	}
	// These may exist, and a machine must start with a full disk too.
	_ = unix.Mknod(string(r)+"/.dockerenv", unix.S_IFREG|0o644, 0)
	if etc, _ := r.dir("/etc"); etc != nil {
		_ = etc.Symlink("/proc/mounts", "mtab")
		_ = etc.Close()
	}
	id, err := r.text("/etc/machine-id", 64)
	if err != nil || !machineID().MatchString(id) || strings.HasPrefix(id, strings.Repeat("0", 32)) {
		return r.replaceFile("/etc", "machine-id", "", 0o444)
	}
	return nil
}

// isRun reports whether a path leads to /run, as /var/run does.
func (r rootfs) isRun(path string) bool {
	var infos []fs.FileInfo
	for _, name := range []string{path, "/run"} {
		if f, err := r.locate(name); err == nil {
			if info, err := f.Stat(); err == nil {
				infos = append(infos, info)
			}
			_ = f.Close()
		}
	}
	return len(infos) == 2 && os.SameFile(infos[0], infos[1])
}

// checkMountPoints refuses a named volume at or below a file, unless another mount hides that file.
func (r rootfs) checkMountPoints(volumes []model.VolumeMount) error {
	for _, v := range volumes {
		hides := func(o model.VolumeMount) bool { return o.Path != v.Path && model.Within(v.Path, o.Path) }
		if v.Name == "" || v.Subpath != "" || slices.ContainsFunc(volumes, hides) {
			continue
		}
		if f, err := r.locate(v.Path + "/"); err == nil {
			_ = f.Close()
		} else if errors.Is(err, unix.ENOTDIR) {
			return fmt.Errorf("the volume %s cannot be mounted at %s: the image has a file on that path; "+
				"choose a directory", v.Name, v.Path)
		}
	}
	return nil
}
