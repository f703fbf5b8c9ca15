package reflink

import (
	"context"
	"errors"
	"io/fs"
	"os"
	"path/filepath"
	"time"

	"golang.org/x/sys/unix"
)

// Copy is the copy of a directory. Its methods must not be called concurrently, nor after an error.
type Copy struct {
	from, to string
	root     *entry
	created  int             // number of files created so far
	links    map[inode]named // the first name of each file with several, in the present update
	plain    *plain          // nil: files are cloned
	settled  time.Time       // see NoteSettled
}

type inode struct{ device, number uint64 }

// version identifies a state of a file. The zero value matches no file.
type version struct {
	inode
	changed unix.Timespec
}

func versionOf(stat *unix.Stat_t) version { return version{inode{stat.Dev, stat.Ino}, stat.Ctim} }

// entry describes the original of a file at the time of its copy. Hard links share one.
type entry struct {
	version  version
	modified unix.Timespec
	size     int64
	kind     uint32            // such as unix.S_IFREG
	children map[string]*entry // of a directory
	single   bool              // a regular file whose copy has one name
}

type named struct {
	*entry
	path string
}

// New returns a copy that does not exist yet. The parent of to must exist, and be writable by no other user.
// The caller deletes the copy.
func New(from, to string) *Copy { return &Copy{from: from, to: to} }

// Update makes the copy equal to the original, and returns the number of files that it had to create.
func (c *Copy) Update(ctx context.Context) (created int, err error) {
	before := c.created
	c.links = map[inode]named{}
	c.root, err = c.updateEntry(ctx, unix.AT_FDCWD, c.from, c.to, c.root)
	if err == nil && (c.root == nil || c.root.kind != unix.S_IFDIR) {
		err = &fs.PathError{Op: "copy", Path: c.from, Err: unix.ENOTDIR}
	}
	return c.created - before, err
}

// updateEntry updates the copy of a name in a directory. old and the result are nil if there is no copy. The result is
// old unless the copy was replaced.
func (c *Copy) updateEntry(ctx context.Context, dir int, name, to string, old *entry) (*entry, error) {
	if ctx.Err() != nil {
		return nil, context.Cause(ctx)
	}
	if c.keepFile(dir, name, to, old) {
		return old, nil
	}
	o, err := openOriginal(dir, name)
	if errors.Is(err, fs.ErrNotExist) {
		return nil, os.RemoveAll(to)
	} else if err != nil {
		return nil, &fs.PathError{Op: "open", Path: name, Err: err}
	}
	defer unix.Close(o.fd)
	if c.plain != nil && o.kind() == unix.S_IFREG {
		o.version = c.plainVersion(o, to)
		if old != nil && old.single && o.stat.Nlink == 1 {
			return entryOf(o), c.patchFile(ctx, o, to)
		}
	}
	if old != nil && (old.kind != unix.S_IFDIR || o.kind() != unix.S_IFDIR) {
		if err := os.RemoveAll(to); err != nil {
			return nil, err
		}
		old = nil
	}
	switch o.kind() {
	case unix.S_IFDIR:
		return c.updateDir(ctx, o, to, old)
	case unix.S_IFSOCK:
		return nil, nil
	}
	return c.createFile(ctx, o, to)
}

// keepFile reports whether the copy of a file other than a directory is current.
func (c *Copy) keepFile(dir int, name, to string, old *entry) bool {
	var stat unix.Stat_t
	if old == nil || old.kind == unix.S_IFDIR || unix.Fstatat(dir, name, &stat, unix.AT_SYMLINK_NOFOLLOW) != nil ||
		versionOf(&stat) != old.version {
		return false
	}
	if first, seen := c.links[old.version.inode]; seen {
		return first.entry == old
	}
	if stat.Nlink > 1 {
		c.links[old.version.inode] = named{old, to}
	}
	return true
}

func entryOf(o *original) *entry {
	return &entry{
		version:  o.version,
		modified: o.stat.Mtim,
		size:     o.stat.Size,
		kind:     o.kind(),
		single:   o.kind() == unix.S_IFREG && o.stat.Nlink == 1,
	}
}

func (c *Copy) createFile(ctx context.Context, o *original, to string) (*entry, error) {
	id := versionOf(&o.stat).inode
	if first, seen := c.links[id]; seen {
		return first.entry, os.Link(first.path, to)
	}
	e := entryOf(o)
	if o.stat.Nlink > 1 {
		c.links[id] = named{e, to}
	}
	c.created++
	if c.plain != nil && o.kind() == unix.S_IFREG {
		return e, c.createPlainFile(ctx, o, e, to)
	}
	if err := o.copyContent(to); err != nil {
		return nil, &fs.PathError{Op: "clone", Path: to, Err: err}
	}
	return e, o.copyAttributes(to)
}

func (c *Copy) updateDir(ctx context.Context, o *original, to string, e *entry) (*entry, error) {
	if e == nil {
		e = &entry{kind: unix.S_IFDIR}
		if err := os.Mkdir(to, 0o700); err != nil {
			return nil, err
		}
	}
	names, err := o.names()
	if err != nil {
		return nil, err
	}
	children := make(map[string]*entry, len(names))
	changed := e.version != versionOf(&o.stat)
	for _, name := range names {
		child, err := c.updateEntry(ctx, o.fd, name, filepath.Join(to, name), e.children[name])
		if err != nil {
			return nil, err
		}
		changed = changed || child != e.children[name]
		if child != nil {
			children[name] = child
		}
		delete(e.children, name)
	}
	for name := range e.children {
		changed = true
		if err := os.RemoveAll(filepath.Join(to, name)); err != nil {
			return nil, err
		}
	}
	e.children = children
	e.version = o.version
	if !changed {
		return e, nil
	}
	return e, o.copyAttributes(to)
}
