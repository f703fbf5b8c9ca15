package artifact

import (
	"errors"
	"fmt"
	"io"
	"io/fs"
	"math"
	"os"

	"golang.org/x/sys/unix"
)

// createUnnamed creates a file that has no name. Where O_TMPFILE is not supported, as in containers on older kernels,
// it creates a file and removes its name.
func createUnnamed(dir string) (*os.File, error) {
	file, err := os.OpenFile(dir, os.O_RDWR|unix.O_TMPFILE, 0o600)
	if !errors.Is(err, errors.ErrUnsupported) {
		return file, err
	}
	file, err = os.CreateTemp(dir, halfway)
	if err != nil {
		return nil, err
	}
	if err := os.Remove(file.Name()); err != nil && !errors.Is(err, fs.ErrNotExist) { // Tidy may have removed it
		return nil, errors.Join(err, file.Close())
	}
	return file, nil
}

// linkUnnamed gives a file of createUnnamed a name. The kernel links no file that has lost its name, so that is copied.
func linkUnnamed(file *os.File, path string) error {
	self := fmt.Sprintf("/proc/self/fd/%d", file.Fd())
	err := unix.Linkat(unix.AT_FDCWD, self, unix.AT_FDCWD, path, unix.AT_SYMLINK_FOLLOW)
	if !errors.Is(err, fs.ErrNotExist) {
		return err
	}
	named, err := os.OpenFile(path, os.O_WRONLY|os.O_CREATE|os.O_EXCL, 0o600)
	if err != nil {
		return err
	}
	_, err = io.Copy(named, io.NewSectionReader(file, 0, math.MaxInt64))
	if err := errors.Join(err, named.Sync(), named.Close()); err != nil {
		return errors.Join(err, os.Remove(path))
	}
	return nil
}
