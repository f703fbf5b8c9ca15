package machine

import (
	"errors"
	"fmt"
	"io"
	"io/fs"
	"os"
	"path/filepath"
	"strings"

	"golang.org/x/sys/unix"

	"github.com/muster-cloud/muster/internal/sys/thread"
)

// Rootfs is the path of the root directory of an image or a machine. Its methods resolve symbolic links as the machine
// does, so no link leads out of it.
type Rootfs string

// Locate returns a descriptor of a path without opening the file, which may be a device or a pipe.
func (r Rootfs) Locate(path string) (*os.File, error) {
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

// Has reports whether a path exists.
func (r Rootfs) Has(path string) bool {
	f, err := r.Locate(path)
	return err == nil && f.Close() == nil
}

// ModeOf returns the permission bits of a path, or a default if it is missing.
func (r Rootfs) ModeOf(path string, missing uint32) uint32 {
	f, err := r.Locate(path)
	if err != nil {
		return missing
	}
	defer f.Close()
	info, err := f.Stat()
	if err != nil {
		return missing
	}
	return StatOf(info).Mode & 0o7777
}

// Dir opens a directory. It returns nil if the path does not lead to a directory.
func (r Rootfs) Dir(path string) (*os.Root, error) {
	f, err := r.Locate(path + "/")
	if leadsNowhere(err) {
		return nil, nil
	}
	if err != nil {
		return nil, err
	}
	defer f.Close()
	return os.OpenRoot(DescriptorPath(int(f.Fd())))
}

// Text reads a file of at most limit bytes. It returns "" if the path does not lead to a regular file.
func (r Rootfs) Text(path string, limit int64) (string, error) {
	located, err := r.Locate(path)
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
	f, err := os.Open(DescriptorPath(int(located.Fd())))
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

// DescriptorPath returns the path in /proc of a descriptor of this process.
func DescriptorPath(fd int) string { return fmt.Sprintf("/proc/self/fd/%d", fd) }

// ReplaceFile atomically replaces an entry of a directory by a file. A link is replaced, not followed.
func (r Rootfs) ReplaceFile(dirPath, name, text string, mode fs.FileMode) error {
	dir, err := r.Dir(dirPath)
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

// MakeDir creates a directory with a mode unless it exists, and its missing parents with the mode 755.
func (r Rootfs) MakeDir(dirPath string, mode fs.FileMode) error {
	if dirPath == "/" || r.Has(dirPath) {
		return nil
	}
	if err := r.MakeDir(filepath.Dir(dirPath), 0o755); err != nil {
		return err
	}
	parent, err := r.Dir(filepath.Dir(dirPath))
	if parent == nil {
		return errors.Join(fmt.Errorf("%s is not a directory", filepath.Dir(dirPath)), err)
	}
	defer parent.Close()
	if err := parent.Mkdir(filepath.Base(dirPath), mode); err != nil {
		return err
	}
	return parent.Chmod(filepath.Base(dirPath), mode) // regardless of the umask
}

// Remove deletes a file or a link, if it exists.
func (r Rootfs) Remove(path string) error {
	dir, err := r.Dir(filepath.Dir(path))
	if dir == nil {
		return err
	}
	defer dir.Close()
	if err := dir.Remove(filepath.Base(path)); !errors.Is(err, fs.ErrNotExist) {
		return err
	}
	return nil
}

// ViewImage returns the files of an image, and the function that ends their use. The layers of an OCI image are mounted
// in a namespace that ends at once, and a descriptor holds a detached copy of that mount. A descriptor of the mount
// itself would not do: once its namespace has ended, leaving a link in it counts as a change of mounts, and openat2
// refuses each ".." after that with EAGAIN.
func ViewImage(image, lower string) (view Rootfs, done func(), err error) {
	if !strings.Contains(lower, ":") { // an overlay without an upper layer needs two
		return Rootfs(image + "/" + lower), func() {}, nil
	}
	var root int
	err = thread.Run(func() error {
		if err := unix.Unshare(unix.CLONE_NEWNS); err != nil {
			return err
		}
		if err := unix.Mount("", "/", "", unix.MS_SLAVE|unix.MS_REC, ""); err != nil {
			return err
		}
		if err := unix.Chdir(image); err != nil {
			return err
		}
		if err := unix.Mount("muster", image, "overlay", unix.MS_RDONLY|unix.MS_NODEV, "lowerdir="+lower); err != nil {
			return err
		}
		root, err = unix.OpenTree(unix.AT_FDCWD, image, unix.OPEN_TREE_CLONE|unix.OPEN_TREE_CLOEXEC)
		return err
	})
	if err != nil {
		return "", nil, fmt.Errorf("mount the layers of the image: %w", err)
	}
	return Rootfs(DescriptorPath(root)), func() { _ = unix.Close(root) }, nil
}
