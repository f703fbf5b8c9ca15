package reflink

import (
	"crypto/sha256"
	"errors"
	"fmt"
	"io/fs"
	"path/filepath"
	"strings"
	"time"

	"golang.org/x/sys/unix"
)

// Each copy has new inodes, so a backup program can compare two copies only by path, size and time of modification.
// An Index finds the files for which that is not enough.

// Index describes the originals of a copy. It maps a hash of each file's path, size and time of modification to a hash
// of its inode and time of change.
type Index map[[12]byte][12]byte

func hashOf(values ...any) [12]byte {
	sum := sha256.Sum256(fmt.Appendln(nil, values...))
	return [12]byte(sum[:])
}

func (e *entry) walkFiles(path string, visit func(path string, e *entry)) {
	if e.kind == unix.S_IFREG {
		visit(path, e)
	}
	for name, child := range e.children {
		child.walkFiles(filepath.Join(path, name), visit)
	}
}

// Index returns the index of the last update.
func (c *Copy) Index() Index {
	index := Index{}
	c.root.walkFiles("", func(path string, e *entry) { index[hashOf(path, e.size, e.modified)] = hashOf(e.version) })
	return index
}

// ExposeChanges finds the files that may differ from an earlier copy although path, size and time of modification are
// the same. If there are any, it calls read while their copies have another time.
func (c *Copy) ExposeChanges(earlier Index, read func() error) (err error) {
	var hidden []named
	c.root.walkFiles("", func(path string, e *entry) {
		before, alike := earlier[hashOf(path, e.size, e.modified)]
		if alike && (before != hashOf(e.version) || e.version == version{}) {
			hidden = append(hidden, named{e, filepath.Join(c.to, path)})
		}
	})
	for _, f := range hidden {
		err = errors.Join(err, setModified(f.path, unix.Timespec{Sec: f.modified.Sec ^ 1, Nsec: f.modified.Nsec}))
	}
	if err == nil && len(hidden) > 0 {
		err = read()
	}
	for _, f := range hidden {
		err = errors.Join(err, setModified(f.path, f.modified))
	}
	return err
}

// SharesAFile reports whether any file is the same in a later index.
func (earlier Index) SharesAFile(later Index) bool {
	for file, version := range later {
		if earlier[file] == version {
			return true
		}
	}
	return false
}

func (earlier Index) hasUnchanged(path string, e *entry) bool {
	return e.version != version{} && earlier[hashOf(path, e.size, e.modified)] == hashOf(e.version)
}

// CountUnchanged returns the number of files in a plain copy that its earlier index has too, which includes all
// stand-ins. A backup that has taken fewer files from its parent may have read one.
func (c *Copy) CountUnchanged() (count int) {
	if c.plain == nil || len(c.plain.earlier) == 0 {
		return 0
	}
	c.root.walkFiles("", func(path string, e *entry) {
		if c.plain.earlier.hasUnchanged(path, e) {
			count++
		}
	})
	return count
}

// Size is what a copy takes of its disk.
type Size struct {
	Bytes  int64
	Inodes int64 // also of directories, symbolic links and stand-ins
}

// Plus returns the sum of two sizes.
func (s Size) Plus(other Size) Size { return Size{s.Bytes + other.Bytes, s.Inodes + other.Inodes} }

// Scan returns the index of a directory without copying it, and the size that a plain copy would have after an earlier
// index. settled is as for NoteSettled. It skips what it cannot read.
func Scan(dir string, earlier Index, settled time.Time) (index Index, needed Size) {
	const sectorSize = 512
	index = Index{}
	counted := map[inode]bool{}
	_ = filepath.WalkDir(dir, func(name string, found fs.DirEntry, err error) error {
		o := &original{}
		if err != nil || unix.Lstat(name, &o.stat) != nil {
			return nil
		}
		size := Size{Bytes: o.stat.Blocks * sectorSize, Inodes: 1}
		if !found.Type().IsRegular() {
			needed = needed.Plus(size)
			return nil
		}
		o.version = settledVersion(&o.stat, settled)
		path, e, id := strings.TrimPrefix(name, dir+"/"), entryOf(o), versionOf(&o.stat).inode
		index[hashOf(path, e.size, e.modified)] = hashOf(e.version)
		if earlier.mayStandIn(path, e) {
			size.Bytes = 0
		}
		if !counted[id] {
			needed = needed.Plus(size)
		}
		if !e.single {
			counted[id] = true
		}
		return nil
	})
	return index, needed
}
