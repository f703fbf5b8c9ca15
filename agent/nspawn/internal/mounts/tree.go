package mounts

import (
	"cmp"
	"errors"
	"path"
	"slices"
	"strings"

	"golang.org/x/sys/unix"

	"github.com/muster-cloud/muster/agent/nspawn/internal/machine"
	"github.com/muster-cloud/muster/model"
)

const (
	// maxNames limits the names in a path and in the links on its way. It also ends loops.
	maxNames = 255
	// maxRounds limits how many mounts in a row can each depend on the target of another.
	maxRounds = 16
)

// kernelDirs are the directories that systemd-nspawn fills with files of the kernel.
var kernelDirs = []string{"/dev", "/proc", "/sys"}

type entryKind int

const (
	missing entryKind = iota
	directory
	file // or anything else that is no link
	link
)

// tree is the file tree that a machine will see. Nothing of it has to be mounted.
type tree struct {
	root     *Mount
	ofNspawn []*Mount // they count as empty
	mounts   []*Mount // of two with the same target, the later one is visible
}

// place is an entry of a tree.
type place struct {
	path    string // without links
	holder  *Mount // has the entry
	kind    entryKind
	visible *Mount // the mount that covers the entry, or else holder
}

// way is the result of resolving a path.
type way struct {
	place
	visited []string // all entries that it depends on, including links
	// leavesRoot reports that the kernel would leave the root, if the path were appended to that as text.
	leavesRoot bool
}

// enters reports whether a way touches one of the directories or their content.
func (w way) enters(dirs ...string) bool {
	return slices.ContainsFunc(w.visited, func(entry string) bool { return isInAny(entry, dirs) })
}

func isInAny(entry string, dirs []string) bool {
	return slices.ContainsFunc(dirs, func(dir string) bool { return model.Within(entry, dir) })
}

func newTree(root machine.Rootfs) *tree {
	return &tree{root: &Mount{Target: "/", Source: string(root), role: rootFiles, isDir: true}}
}

// coverAsNspawn adds a file system of systemd-nspawn where a path leads.
func (t *tree) coverAsNspawn(dir string) {
	if w, err := t.resolve(dir, nil); err == nil && w.path != "/" {
		t.ofNspawn = append(t.ofNspawn, &Mount{Target: w.path, role: nspawnFiles, isDir: true})
	}
}

// resolve follows a path as a process in the machine would, if one mount were left out. Its end may be missing.
func (t *tree) resolve(name string, without *Mount) (w way, err error) {
	stack := []place{{path: "/", holder: t.root, kind: directory, visible: t.root}}
	rest := strings.Split(name, "/")
	for count := 0; len(rest) > 0; count++ {
		at := stack[len(stack)-1]
		name, rest = rest[0], rest[1:]
		w.place = at
		switch kind := at.visibleKind(); {
		case count == maxNames:
			return w, unix.ELOOP
		case kind == file:
			return w, unix.ENOTDIR
		case name == "" || name == ".":
			continue
		case name == ".." && kind == missing:
			return w, unix.ENOENT
		case name == "..":
			w.leavesRoot = w.leavesRoot || len(stack) == 1
			stack = stack[:max(1, len(stack)-1)]
			continue
		}
		next, text, err := t.enter(at, name, without)
		if err != nil {
			return w, err
		}
		w.visited = append(w.visited, next.path)
		if next.kind != link {
			stack = append(stack, next)
			continue
		}
		if path.IsAbs(text) {
			w.leavesRoot, stack = true, stack[:1]
		}
		rest = append(strings.Split(text, "/"), rest...)
	}
	w.place = stack[len(stack)-1]
	return w, nil
}

func (p place) visibleKind() entryKind {
	switch {
	case p.visible == p.holder:
		return p.kind
	case p.visible.isDir:
		return directory
	}
	return file
}

// enter returns an entry of a directory, and its text if it is a link.
func (t *tree) enter(dir place, name string, without *Mount) (next place, text string, err error) {
	next = place{path: path.Join(dir.path, name), holder: dir.visible, visible: dir.visible}
	if len(next.path) > model.MaxPathBytes {
		return next, "", unix.ENAMETOOLONG
	}
	if next.holder.Source != "" && dir.visibleKind() == directory {
		if next.kind, text, err = readEntry(next.holder.Source, next.holder.relative(next.path)); err != nil {
			return next, "", err
		}
	}
	for _, m := range t.ofNspawn {
		if m.Target == next.path && !next.holder.isRequested() { // the other mounts come later, and cover these
			next.visible = m
		}
	}
	for _, m := range t.mounts {
		if m.Target == next.path && m != without {
			next.visible = m
		}
	}
	return next, text, nil
}

func readEntry(dir, name string) (kind entryKind, text string, err error) {
	fd, err := openEntry(dir, name)
	if errors.Is(err, unix.ENOENT) {
		return missing, "", nil
	}
	if err != nil {
		return missing, "", err
	}
	defer unix.Close(fd)
	return inspect(fd)
}

// inspect returns the kind of an entry, and its text if it is a link.
func inspect(fd int) (kind entryKind, text string, err error) {
	var info unix.Stat_t
	if err := unix.Fstat(fd, &info); err != nil {
		return missing, "", err
	}
	switch info.Mode & unix.S_IFMT {
	case unix.S_IFDIR:
		return directory, "", nil
	case unix.S_IFLNK:
		buffer := make([]byte, unix.PathMax)
		n, err := unix.Readlinkat(fd, "", buffer)
		return link, string(buffer[:max(n, 0)]), err
	}
	return file, "", nil
}

// openEntry returns a descriptor of an entry below a directory, which may be a link. It follows none on the way.
func openEntry(dir, name string) (int, error) {
	top, err := unix.Open(dir, unix.O_PATH|unix.O_CLOEXEC, 0)
	if err != nil || name == "" {
		return top, err
	}
	defer unix.Close(top)
	return openBeneath(top, name, unix.O_NOFOLLOW)
}

func openBeneath(dir int, name string, flags uint64) (int, error) {
	return unix.Openat2(dir, name, &unix.OpenHow{
		Flags:   unix.O_PATH | unix.O_CLOEXEC | flags,
		Resolve: unix.RESOLVE_BENEATH | unix.RESOLVE_NO_SYMLINKS,
	})
}

// placeMounts finds the target of each mount. A target depends on the mounts above it, which are known only by their
// own targets, so it repeats until nothing moves.
func (t *tree) placeMounts() error {
	var moved *Mount
	for range maxRounds {
		moved = nil
		for _, m := range t.mounts {
			before := m.Target
			t.placeMount(m)
			if m.Target != before {
				moved = m
			}
		}
		if moved == nil {
			return nil
		}
	}
	return refuse(moved, "symbolic links make it and another mount hide each other; name the target of the link")
}

func (t *tree) placeMount(m *Mount) {
	w, err := t.resolve(cmp.Or(m.fixedTarget, m.Path), m)
	m.Target, m.holder, m.beneath, m.failure = w.path, w.holder, w.kind, err
	if err != nil {
		m.Target, m.holder = "", w.visible
	}
}

// remove takes a mount out of the tree. The others have to be placed again.
func (t *tree) remove(m *Mount) {
	t.mounts = slices.DeleteFunc(slices.Clone(t.mounts), func(other *Mount) bool { return other == m })
}
