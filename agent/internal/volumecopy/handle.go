package volumecopy

import (
	"errors"
	"io/fs"
	"os"
	"strconv"
	"strings"

	"golang.org/x/sys/unix"
)

// handle is a descriptor that only names a file. Getting one follows no symbolic link, and opens no device or pipe.
type handle int

func openRoot(dir string) (handle, error) {
	fd, err := unix.Open(dir, unix.O_PATH|unix.O_DIRECTORY|unix.O_NOFOLLOW|unix.O_CLOEXEC, 0)
	return handle(fd), atPath(dir, err)
}

func (h handle) close() { _ = unix.Close(int(h)) }

// path leads to the file itself, even if that is a symbolic link.
func (h handle) path() string { return "/proc/self/fd/" + strconv.Itoa(int(h)) }

// visit calls use with the file at a path below h.
func (h handle) visit(path string, use func(handle) error) error {
	name, rest, deeper := strings.Cut(path, "/")
	if name == ".." {
		return fs.ErrInvalid
	}
	fd, err := unix.Openat(int(h), name, unix.O_PATH|unix.O_NOFOLLOW|unix.O_CLOEXEC, 0)
	if err != nil {
		return err
	}
	defer handle(fd).close()
	if deeper {
		return handle(fd).visit(rest, use)
	}
	return use(handle(fd))
}

// visitParent calls use with the directory and the last name of a path below h.
func (h handle) visitParent(path string, use func(dir int, name string) error) error {
	parent, name, hasParent := strings.CutLast(path, "/")
	if !hasParent {
		return use(int(h), path)
	}
	return h.visit(parent, func(dir handle) error { return use(int(dir), name) })
}

// visitContent calls use with the open regular file at a path below h. A file of another type counts as gone.
func (h handle) visitContent(path string, flag int, use func(*os.File) error) error {
	return h.visit(path, func(file handle) error {
		var stat unix.Stat_t
		if err := unix.Fstat(int(file), &stat); err != nil {
			return err
		}
		if stat.Mode&unix.S_IFMT != unix.S_IFREG {
			return fs.ErrNotExist
		}
		return file.open(flag, use)
	})
}

// open calls use with the open file, whose access time stays as it is if the caller is its owner or root.
func (h handle) open(flag int, use func(*os.File) error) error {
	fd, err := unix.Open(h.path(), flag|unix.O_NOATIME|unix.O_CLOEXEC, 0)
	if errors.Is(err, unix.EPERM) {
		fd, err = unix.Open(h.path(), flag|unix.O_CLOEXEC, 0)
	}
	if err != nil {
		return err
	}
	f := os.NewFile(uintptr(fd), "the file")
	return errors.Join(use(f), f.Close())
}

// syncDisk writes all changes of the directory's file system to its disk.
func (h handle) syncDisk() error {
	return h.open(os.O_RDONLY, func(dir *os.File) error { return unix.Syncfs(int(dir.Fd())) })
}

// isGone reports whether a file, or a directory above it, was deleted or replaced.
func isGone(err error) bool { return errors.Is(err, fs.ErrNotExist) || errors.Is(err, unix.ENOTDIR) }

func atPath(path string, err error) error {
	if err == nil {
		return nil
	}
	return &fs.PathError{Op: "copy", Path: path, Err: err}
}
