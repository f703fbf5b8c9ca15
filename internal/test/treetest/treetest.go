// Package treetest is the conformance test for code that copies a tree of files. It needs root, and Linux.
//
// Each Property has a small tree. A copier must keep it, unless it declares that it drops or refuses it, and a
// declaration that is not true fails too. The test does NOT change a tree during its copy.
package treetest

import (
	"cmp"
	"maps"
	"os"
	"path/filepath"
	"slices"
	"testing"
)

// Copier is one way to copy a tree.
type Copier struct {
	// Copy copies the directory from to the path to. That does not exist, and its parent is empty.
	Copy    func(t *testing.T, from, to string) error
	Drops   Reasons // the copy succeeds without these
	Refuses Reasons // the copy fails
	TempDir string  // for the trees; default: that of the test
}

// Reasons lists properties by the reason why they are not copied.
type Reasons map[string][]Property

func (r Reasons) has(p Property) bool {
	for _, properties := range r {
		if slices.Contains(properties, p) {
			return true
		}
	}
	return false
}

// Run tests a copier with each property.
func Run(t *testing.T, c Copier) {
	all := samples()
	for _, p := range slices.Sorted(maps.Keys(all)) {
		t.Run(string(p), func(t *testing.T) { c.test(t, p, all[p]) })
	}
}

func (c Copier) test(t *testing.T, p Property, s sample) {
	from, to := c.newDir(t), filepath.Join(c.newDir(t), "copy")
	s.create(t, from)
	want := describeTree(t, from, s.aspect)
	err := c.Copy(t, from, to)
	if c.Refuses.has(p) {
		if err == nil {
			t.Error("the copy succeeds: remove the property from Refuses")
		}
		return
	}
	check(t, err)
	if _, err := os.Stat(filepath.Join(to, lastFile)); err != nil {
		t.Errorf("the copy is incomplete: %v", err)
	}
	got := describeTree(t, to, s.aspect)
	if c.Drops.has(p) && got == want {
		t.Error("the property is kept: remove it from Drops")
	}
	if !c.Drops.has(p) && got != want {
		t.Errorf("the copy has\n%swant\n%s", got, want)
	}
}

func (c Copier) newDir(t *testing.T) string {
	dir, err := os.MkdirTemp(cmp.Or(c.TempDir, t.TempDir()), "")
	check(t, err)
	return dir
}

func check(t *testing.T, err error) {
	t.Helper()
	if err != nil {
		t.Fatal(err)
	}
}
