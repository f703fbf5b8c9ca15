package mounts

import (
	"errors"
	"fmt"
	"io/fs"
	"os"
	"path"
	"path/filepath"
	"slices"
	"strconv"

	"github.com/muster-cloud/muster/agent/nspawn/internal/machine"
	"github.com/muster-cloud/muster/model"
)

// rootRepair changes the entries at the top of a root.
type rootRepair struct {
	root    machine.Rootfs
	record  machine.Record
	renamed []string
}

// SecureRoot gives a mounted root the directories that systemd-nspawn needs, where it cannot be led outside. An image
// gets a directory in place of a dangerous link. A persistent root is refused, except in a rescue, which renames the
// link. It returns a sentence for each link that it has renamed.
func SecureRoot(root machine.Rootfs, r machine.Record) (renamed []string, err error) {
	repair := &rootRepair{root: root, record: r}
	for _, dir := range kernelDirs {
		if isLink(root, dir) {
			if err := repair.replaceLink(dir); err != nil {
				return nil, err
			}
		}
	}
	for _, dir := range []string{"/usr", "/etc"} { // systemd-nspawn refuses a tree without /usr
		if err := repair.createInside(dir); err != nil {
			return nil, fmt.Errorf("create its %s: %w", dir, err)
		}
	}
	linkToUsr(root)
	err = repair.secureRun()
	return repair.renamed, err
}

func isLink(root machine.Rootfs, topLevel string) bool {
	info, err := os.Lstat(string(root) + topLevel)
	return err == nil && info.Mode().Type() == fs.ModeSymlink
}

// createInside creates a directory where a path leads, and makes a link to it relative.
func (repair *rootRepair) createInside(dir string) error {
	w, err := newTree(repair.root).resolve(dir, nil)
	if isLink(repair.root, dir) && (err != nil || w.enters(kernelDirs...)) {
		return repair.replaceLink(dir)
	}
	if err != nil {
		return err
	}
	if w.leavesRoot {
		if err := setRelativeLink(repair.root, dir, w.path); err != nil {
			return err
		}
	}
	return repair.root.MakeDir(w.path, 0o755)
}

// setRelativeLink atomically replaces a link by one that leads to the same place from inside and outside of the root.
// Neither the link's directory nor the target may contain a link.
func setRelativeLink(root machine.Rootfs, at, target string) error {
	text, err := filepath.Rel(path.Dir(at), target)
	if err != nil {
		return err
	}
	dir, err := root.Dir(path.Dir(at))
	if dir == nil {
		return errors.Join(fmt.Errorf("%s is not a directory", path.Dir(at)), err)
	}
	defer dir.Close()
	unfinished := "." + path.Base(at) + ".muster"
	_ = dir.Remove(unfinished) // left by a crash
	if err := dir.Symlink(text, unfinished); err != nil {
		return err
	}
	return dir.Rename(unfinished, path.Base(at))
}

// linkToUsr creates the links that systemd-nspawn would add later, when they could change where a path leads.
func linkToUsr(root machine.Rootfs) {
	for _, dir := range []string{"/bin", "/lib", "/lib64", "/sbin"} {
		if _, err := os.Lstat(string(root) + dir); err != nil && root.Has("/usr"+dir) {
			_ = os.Symlink("usr"+dir, string(root)+dir) // a machine must start with a full disk too
		}
	}
}

func (repair *rootRepair) secureRun() error {
	run, isSafe := findRun(treeBeforeRun(repair.root, repair.record))
	if !isSafe {
		return repair.replaceLink("/run")
	}
	return repair.root.MakeDir(run.path, 0o755)
}

// treeBeforeRun returns a root with the file systems that systemd-nspawn mounts before /run.
func treeBeforeRun(root machine.Rootfs, r machine.Record) *tree {
	t := newTree(root)
	if !r.HasTmpOnDisk() {
		t.coverAsNspawn("/tmp")
	}
	for _, dir := range kernelDirs {
		t.coverAsNspawn(dir)
	}
	return t
}

// findRun returns the way to /run, and whether systemd-nspawn stays on it, also after it has mounted its file systems.
func findRun(t *tree) (run way, isSafe bool) {
	run, err := t.resolve("/run", nil)
	if !isLink(machine.Rootfs(t.root.Source), "/run") {
		return run, true
	}
	if err != nil || run.leavesRoot || run.path == "/" || run.kind == file {
		return run, false
	}
	isCovered := func(m *Mount) bool { return run.enters(m.Target) }
	isInRun := func(entry string) bool { return entry != run.path && model.Within(entry, run.path) }
	return run, !slices.ContainsFunc(t.ofNspawn, isCovered) && !slices.ContainsFunc(run.visited, isInRun)
}

// replaceLink puts a directory in place of a link at the top of the root.
func (repair *rootRepair) replaceLink(dir string) (err error) {
	spec, at := repair.record.Spec, string(repair.root)+dir
	switch {
	case spec.Root == nil:
		err = os.Remove(at)
	case spec.Rescue:
		kept := unusedName(repair.root, dir+".link")
		err = os.Rename(at, string(repair.root)+kept)
		repair.renamed = append(repair.renamed,
			fmt.Sprintf("the symbolic link %s was renamed to %s, and %[1]s is a directory now", dir, kept))
	default:
		return fmt.Errorf("its %s is a symbolic link, which could lead to files of the node: "+
			"run muster instance rescue %s, which renames the link and creates the directory", dir, spec.Instance)
	}
	if err == nil {
		err = repair.root.MakeDir(dir, 0o755)
	}
	if err != nil {
		return fmt.Errorf("replace the symbolic link at its %s: %w", dir, err)
	}
	return nil
}

func unusedName(root machine.Rootfs, wanted string) string {
	name := wanted
	for n := 2; ; n++ {
		if _, err := os.Lstat(string(root) + name); err != nil {
			return name
		}
		name = wanted + "-" + strconv.Itoa(n)
	}
}

// secureMachineID keeps systemd-nspawn from opening a file of the node as the machine's ID, after it has mounted all.
func (p *Plan) secureMachineID() error {
	id, failure := p.tree.resolve("/etc/machine-id", nil)
	if !id.leavesRoot && !id.enters(kernelDirs...) {
		return nil
	}
	etc, err := p.tree.resolve("/etc", nil)
	if err != nil || etc.leavesRoot || etc.visible != p.tree.root {
		return errors.New("a symbolic link in a mount could lead from /etc/machine-id to a file of the node: " +
			"make the link relative, or remove it")
	}
	if failure != nil || id.enters(kernelDirs...) {
		return p.root.ReplaceFile(etc.path, "machine-id", "", 0o444)
	}
	return setRelativeLink(p.root, path.Join(etc.path, "machine-id"), id.path)
}
