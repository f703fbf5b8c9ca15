package reflink

import (
	"crypto/sha256"
	"errors"
	"fmt"
	"path/filepath"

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
