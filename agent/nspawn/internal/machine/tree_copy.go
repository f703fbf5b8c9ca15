package machine

import (
	"context"
	"errors"
	"io"
	"io/fs"
	"os"
	"path"
	"syscall"

	"github.com/muster-cloud/muster/internal/sys/imageattr"
)

// TreeCopy copies directories, files, pipes and links with their owners, modes, times and the extended attributes that
// images keep. It follows no links, and leaves out devices and sockets.
type TreeCopy struct {
	From, To *os.Root
	Below    string            // directory to create in to
	Owner    *syscall.Stat_t   // has the owner of all copies; nil: that of each original
	Linked   map[uint64]string // first copy of each file with several names, by inode
	Entries  int               // visited so far
}

// StatOf returns the kernel's information about a file.
func StatOf(info fs.FileInfo) *syscall.Stat_t {
	return info.Sys().(*syscall.Stat_t)
}

// Copy copies an entry and everything below it.
func (c *TreeCopy) Copy(ctx context.Context, name string) error {
	info, err := c.From.Lstat(name)
	if err = errors.Join(err, ctx.Err()); err != nil {
		return err
	}
	c.Entries++
	to := path.Join(c.Below, name)
	switch info.Mode().Type() {
	case fs.ModeDir:
		return c.dir(ctx, name, to, info)
	case fs.ModeSymlink:
		target, err := c.From.Readlink(name)
		if err != nil {
			return err
		}
		if err := c.To.Symlink(target, to); err != nil {
			return err
		}
		uid, gid := c.ownerOf(info)
		return c.To.Lchown(to, uid, gid)
	case fs.ModeNamedPipe:
		return c.makePipe(to, info)
	case 0:
		return c.file(name, to, info)
	}
	return nil
}

func (c *TreeCopy) dir(ctx context.Context, name, to string, info fs.FileInfo) error {
	names, err := NamesIn(c.From, name, -1)
	if err != nil {
		return err
	}
	if err := c.To.Mkdir(to, 0o700); err != nil {
		return err
	}
	for _, entry := range names {
		if err := c.Copy(ctx, path.Join(name, entry)); err != nil {
			return err
		}
	}
	acls, err := ReadDirACLs(c.From, name)
	if err != nil {
		return err
	}
	f, err := OpenDir(c.To, to)
	if err != nil {
		return err
	}
	return c.finish(f, to, info, acls)
}

// ReadDirACLs returns the ACLs of a directory.
func ReadDirACLs(root *os.Root, name string) (imageattr.Set, error) {
	dir, err := OpenDir(root, name)
	if err != nil {
		return nil, err
	}
	defer dir.Close()
	return imageattr.Read(dir, true)
}

func (c *TreeCopy) file(name, to string, info fs.FileInfo) error {
	if stat := StatOf(info); stat.Nlink > 1 {
		if first, ok := c.Linked[stat.Ino]; ok {
			return c.To.Link(first, to)
		}
		c.Linked[stat.Ino] = to
	}
	original, err := c.From.Open(name)
	if err != nil {
		return err
	}
	defer original.Close()
	attributes, err := imageattr.Read(original, false)
	if err != nil {
		return err
	}
	f, err := c.To.OpenFile(to, os.O_WRONLY|os.O_CREATE|os.O_EXCL, 0o600)
	if err != nil {
		return err
	}
	if _, err := io.Copy(f, original); err != nil {
		return errors.Join(err, f.Close())
	}
	return c.finish(f, to, info, attributes)
}

func (c *TreeCopy) makePipe(to string, info fs.FileInfo) error {
	dir, err := OpenDir(c.To, path.Dir(to))
	if err != nil {
		return err
	}
	defer dir.Close()
	if err := syscall.Mknodat(int(dir.Fd()), path.Base(to), syscall.S_IFIFO|0o600, 0); err != nil {
		return err
	}
	f, err := c.To.OpenFile(to, os.O_RDONLY|syscall.O_NONBLOCK, 0)
	if err != nil {
		return err
	}
	return c.finish(f, to, info, nil)
}

// finish sets the attributes of a copy and closes it. The owner comes first, because chown clears set-user-id bits.
func (c *TreeCopy) finish(f *os.File, to string, info fs.FileInfo, attributes imageattr.Set) error {
	at := info.ModTime()
	return errors.Join(f.Chown(c.ownerOf(info)), attributes.Apply(f, info.Mode()), f.Close(), c.To.Chtimes(to, at, at))
}

func (c *TreeCopy) ownerOf(info fs.FileInfo) (uid, gid int) {
	if c.Owner != nil {
		return int(c.Owner.Uid), int(c.Owner.Gid)
	}
	return int(StatOf(info).Uid), int(StatOf(info).Gid)
}

const (
	// WalkPart is the number of files that a walk reads from a directory at once.
	WalkPart = 256
	// WalkDepth is the maximum depth of a walk through a file tree, because each level needs a descriptor.
	WalkDepth = 256
)

// Merge copies the entries of a directory that the target lacks. Directories that both have get the original's owner
// and mode: systemd-nspawn has created them for mounts. It enters no mount. c.Below has to be ".".
func (c *TreeCopy) Merge(ctx context.Context, name string) error {
	original, err := c.From.Lstat(name)
	if err != nil {
		return err
	}
	top, err := c.To.Stat(".")
	if err != nil {
		return err
	}
	existing, missing := c.To.Lstat(name)
	if missing != nil {
		return c.Copy(ctx, name)
	}
	// /run/host is a read-only mount of the same file system.
	if !original.IsDir() || !existing.IsDir() || StatOf(existing).Dev != StatOf(top).Dev || name == "host" {
		return nil
	}
	acls, err := ReadDirACLs(c.From, name)
	if err != nil {
		return err
	}
	dir, err := OpenDir(c.To, name)
	if err != nil {
		return err
	}
	names, err := NamesIn(c.From, name, -1)
	err = errors.Join(err, dir.Chown(c.ownerOf(original)), acls.Apply(dir, original.Mode()), dir.Close())
	for _, entry := range names {
		err = errors.Join(err, c.Merge(ctx, path.Join(name, entry)))
	}
	return err
}
