package nspawn

import (
	"context"
	"errors"
	"path"
)

// merge copies the entries of a directory that the target lacks. Directories that both have get the original's owner
// and mode: systemd-nspawn has created them for mounts. It enters no mount. c.below has to be ".".
func (c *treeCopy) merge(ctx context.Context, name string) error {
	original, err := c.from.Lstat(name)
	if err != nil {
		return err
	}
	top, err := c.to.Stat(".")
	if err != nil {
		return err
	}
	existing, missing := c.to.Lstat(name)
	if missing != nil {
		return c.copy(ctx, name)
	}
	// /run/host is a read-only mount of the same file system.
	if !original.IsDir() || !existing.IsDir() || statOf(existing).Dev != statOf(top).Dev || name == "host" {
		return nil
	}
	dir, err := openDir(c.to, name)
	if err != nil {
		return err
	}
	names, err := namesIn(c.from, name, -1)
	err = errors.Join(err, dir.Chown(c.ownerOf(original)), dir.Chmod(original.Mode()), dir.Close())
	for _, entry := range names {
		err = errors.Join(err, c.merge(ctx, path.Join(name, entry)))
	}
	return err
}
