package nspawn

import (
	"context"
	"errors"
	"io"
	"io/fs"
	"os"
	"path"
	"syscall"
)

// treeCopy copies directories, files, pipes and links with their owners, modes and times. It follows no links, and
// leaves out devices and sockets.
type treeCopy struct {
	from, to *os.Root
	below    string            // directory to create in to
	owner    *syscall.Stat_t   // has the owner of all copies; nil: that of each original
	linked   map[uint64]string // first copy of each file with several names, by inode
	entries  int               // visited so far
}

func statOf(info fs.FileInfo) *syscall.Stat_t {
	return info.Sys().(*syscall.Stat_t)
}

// copy copies an entry and everything below it.
func (c *treeCopy) copy(ctx context.Context, name string) error {
	info, err := c.from.Lstat(name)
	if err = errors.Join(err, ctx.Err()); err != nil {
		return err
	}
	c.entries++
	to := path.Join(c.below, name)
	switch info.Mode().Type() {
	case fs.ModeDir:
		return c.dir(ctx, name, to, info)
	case fs.ModeSymlink:
		target, err := c.from.Readlink(name)
		if err != nil {
			return err
		}
		if err := c.to.Symlink(target, to); err != nil {
			return err
		}
		uid, gid := c.ownerOf(info)
		return c.to.Lchown(to, uid, gid)
	case fs.ModeNamedPipe:
		return c.makePipe(to, info)
	case 0:
		return c.file(name, to, info)
	}
	return nil
}

func (c *treeCopy) dir(ctx context.Context, name, to string, info fs.FileInfo) error {
	names, err := namesIn(c.from, name, -1)
	if err != nil {
		return err
	}
	if err := c.to.Mkdir(to, 0o700); err != nil {
		return err
	}
	for _, entry := range names {
		if err := c.copy(ctx, path.Join(name, entry)); err != nil {
			return err
		}
	}
	f, err := openDir(c.to, to)
	if err != nil {
		return err
	}
	return c.finish(f, to, info)
}

func (c *treeCopy) file(name, to string, info fs.FileInfo) error {
	if stat := statOf(info); stat.Nlink > 1 {
		if first, ok := c.linked[stat.Ino]; ok {
			return c.to.Link(first, to)
		}
		c.linked[stat.Ino] = to
	}
	original, err := c.from.Open(name)
	if err != nil {
		return err
	}
	defer original.Close()
	f, err := c.to.OpenFile(to, os.O_WRONLY|os.O_CREATE|os.O_EXCL, 0o600)
	if err != nil {
		return err
	}
	if _, err := io.Copy(f, original); err != nil {
		return errors.Join(err, f.Close())
	}
	return c.finish(f, to, info)
}

func (c *treeCopy) makePipe(to string, info fs.FileInfo) error {
	dir, err := openDir(c.to, path.Dir(to))
	if err != nil {
		return err
	}
	defer dir.Close()
	if err := syscall.Mknodat(int(dir.Fd()), path.Base(to), syscall.S_IFIFO|0o600, 0); err != nil {
		return err
	}
	f, err := c.to.OpenFile(to, os.O_RDONLY|syscall.O_NONBLOCK, 0)
	if err != nil {
		return err
	}
	return c.finish(f, to, info)
}

// finish sets the attributes of a copy and closes it. The owner comes first, because chown clears set-user-id bits.
func (c *treeCopy) finish(f *os.File, to string, info fs.FileInfo) error {
	at := info.ModTime()
	return errors.Join(f.Chown(c.ownerOf(info)), f.Chmod(info.Mode()), f.Close(), c.to.Chtimes(to, at, at))
}

func (c *treeCopy) ownerOf(info fs.FileInfo) (uid, gid int) {
	if c.owner != nil {
		return int(c.owner.Uid), int(c.owner.Gid)
	}
	return int(statOf(info).Uid), int(statOf(info).Gid)
}
