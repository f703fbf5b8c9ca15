package treetest

import (
	"crypto/sha256"
	"fmt"
	"io/fs"
	"os"
	"path/filepath"
	"strings"
	"testing"

	"golang.org/x/sys/unix"

	"github.com/muster-cloud/muster/internal/sys/fscall"
)

// file is an entry of a tree, of any type.
type file struct {
	unix.Stat_t
	attributes map[string]string
	top        *file // the top directory of its tree
}

// aspect returns what a property compares of each file.
type aspect func(*file) string

func owner(f *file) string      { return fmt.Sprintf("%d:%d", f.Uid, f.Gid) }
func mode(f *file) string       { return fmt.Sprintf("%o", f.Mode) }
func modified(f *file) string   { return fmt.Sprint(f.Mtim) }
func attributes(f *file) string { return fmt.Sprintf("%q", f.attributes) }
func names(f *file) string      { return fmt.Sprint(f.Nlink, " names") }
func allocated(f *file) string  { return fmt.Sprint(f.Blocks*512>>20, " MiB") }
func ofTop(f *file) string      { return owner(f.top) + " " + mode(f.top) + " " + attributes(f.top) }

func ofSpecial(f *file) string {
	switch f.Mode & unix.S_IFMT {
	case unix.S_IFREG, unix.S_IFDIR, unix.S_IFLNK:
		return ""
	}
	return fmt.Sprintf("device %d %s %s %s", f.Rdev, owner(f), mode(f), modified(f))
}

// describeTree returns a line for each entry below a directory, with its type, its content and an aspect.
func describeTree(t *testing.T, dir string, describe aspect) string {
	var lines strings.Builder
	top := readFile(t, dir, nil)
	check(t, filepath.WalkDir(dir, func(path string, entry fs.DirEntry, err error) error {
		if err != nil || path == dir {
			return err
		}
		fmt.Fprintf(&lines, "%q %s %q ", path[len(dir):], entry.Type(), describeContent(t, path, entry.Type()))
		if describe != nil {
			lines.WriteString(describe(readFile(t, path, top)))
		}
		return lines.WriteByte('\n')
	}))
	return lines.String()
}

func describeContent(t *testing.T, path string, kind fs.FileMode) string {
	if !kind.IsRegular() {
		target, _ := os.Readlink(path) // empty for other types
		return target
	}
	content, err := os.ReadFile(path)
	check(t, err)
	return fmt.Sprintf("%.8x", sha256.Sum256(content))
}

func readFile(t *testing.T, path string, top *file) *file {
	f := &file{attributes: map[string]string{}, top: top}
	check(t, unix.Lstat(path, &f.Stat_t))
	stored := fscall.AttributesAtNoFollow(path)
	all, err := stored.Names()
	check(t, err)
	for _, name := range all {
		value, err := stored.Value(name)
		check(t, err)
		f.attributes[name] = string(value)
	}
	return f
}
