package supervisor

import (
	"errors"
	"fmt"
	"io/fs"
	"os"
	"path/filepath"

	"golang.org/x/sys/unix"

	"github.com/muster-cloud/muster/internal/sys/fscall"
)

// checksumAttribute is the extended attribute of an artifact's directory that has its checksum. Unlike a file, it is
// not among what the service serves or cleans up.
const checksumAttribute = "user.muster.artifact"

// recordChecksum does nothing on a file system without extended attributes.
func recordChecksum(dir, checksum string) error {
	err := unix.Lsetxattr(dir, checksumAttribute, []byte(checksum), 0)
	if err != nil && !errors.Is(err, errors.ErrUnsupported) {
		return fmt.Errorf("record the checksum of %s: %w", dir, err)
	}
	return nil
}

// findArtifact reports whether dir is a directory, and returns its recorded checksum or "".
func findArtifact(dir string) (checksum string, found bool, err error) {
	info, err := os.Stat(dir)
	if errors.Is(err, fs.ErrNotExist) {
		return "", false, nil
	}
	if err != nil || !info.IsDir() {
		return "", false, err
	}
	var value [64]byte
	n, err := unix.Getxattr(dir, checksumAttribute, value[:])
	switch {
	case errors.Is(err, unix.ENODATA), errors.Is(err, unix.ERANGE), errors.Is(err, errors.ErrUnsupported):
		return "", true, nil
	case err != nil:
		return "", false, fmt.Errorf("read the checksum of %s: %w", dir, err)
	}
	return string(value[:n]), true, nil
}

// syncArtifact makes unpacked files durable, because no later start repairs what a power failure has truncated. A few
// files are synced one by one, so that they do not wait for the writes of other instances.
func syncArtifact(dir string, entries int) error {
	const fewEntries = 64
	if entries > fewEntries {
		return fscall.SyncfsAt(dir)
	}
	return filepath.WalkDir(dir, func(name string, entry fs.DirEntry, err error) error {
		if err != nil || entry.Type() == fs.ModeSymlink {
			return err
		}
		f, err := os.OpenFile(name, os.O_RDONLY|unix.O_NOFOLLOW|unix.O_NONBLOCK, 0)
		if err != nil {
			return err
		}
		return errors.Join(f.Sync(), f.Close())
	})
}
