package nspawn

import (
	"context"
	"errors"
	"fmt"
	"io/fs"
	"os"
	"path/filepath"
	"slices"
	"strconv"
	"strings"

	"github.com/muster-cloud/muster/internal/upload"
	"github.com/muster-cloud/muster/model"
)

// mountedFilesDir has the stored files in the state directory, and a machine's unpacked copies on its disk.
const mountedFilesDir = "mounted-files"

// MountedFilesDir implements driver.MountedFiles.
func (d *Driver) MountedFilesDir() string { return filepath.Join(d.opts.StateDir, mountedFilesDir) }

// fileBinds returns the mounts of a machine's mounted files. A writable copy counts towards the limit of the disk.
func (r record) fileBinds() (binds []bind) {
	for n, m := range r.Spec.Runtime.MountFiles {
		dir := r.Disk
		if m.Writable {
			dir = r.layers()
		}
		dir = filepath.Join(dir, mountedFilesDir)
		binds = append(binds, bind{Root: dir, Rel: strconv.Itoa(n), At: m.Path, ReadOnly: !m.Writable})
	}
	return binds
}

// allBinds returns the mounts of volumes, files and secrets, in the order in which they are staged.
func (r record) allBinds() []bind { return slices.Concat(r.Binds, r.fileBinds(), r.secretBinds()) }

// stageFiles unpacks and stages the mounted files, after the volumes. Each start gets new copies, so these need not
// survive a crash.
func (m machine) stageFiles(r record) error {
	binds := r.fileBinds()
	for _, b := range binds {
		if err := errors.Join(os.RemoveAll(b.Root), os.Mkdir(b.Root, 0o700)); err != nil {
			return err
		}
	}
	for n, b := range binds {
		file := r.Spec.Runtime.MountFiles[n]
		stored := filepath.Join(m.state, mountedFilesDir, file.ID)
		err := upload.UnpackMount(context.Background(), stored, filepath.Join(b.Root, b.Rel), file)
		if err == nil {
			b.Root, err = filepath.EvalSymlinks(b.Root)
		}
		if err == nil {
			err = b.stage(stagedAt(len(r.Binds) + n))
		}
		if err != nil {
			return fmt.Errorf("unpack the mounted file %s: %w", b.At, err)
		}
	}
	for n, b := range binds {
		if err := r.createMountPointsIn(stagedAt(len(r.Binds)+n), b.At); err != nil {
			return fmt.Errorf("create a mount point in the mounted file %s: %w", b.At, err)
		}
	}
	return nil
}

// mountPoints returns the paths of all mounts, and whether each is a directory. The binds have to be staged.
func (r record) mountPoints() map[string]bool {
	points := map[string]bool{}
	for n, b := range r.allBinds() {
		info, err := os.Stat(stagedAt(n))
		points[b.At] = err == nil && info.IsDir()
	}
	for _, entry := range r.Spec.Runtime.Tmpfs {
		at, _, _ := model.ParseTmpfs(entry) // validated
		points[at] = true
	}
	return points
}

// createMountPointsIn prepares a directory for the mounts below at, because it may be read-only for systemd-nspawn.
func (r record) createMountPointsIn(dir, at string) error {
	for point, isDir := range r.mountPoints() {
		if name, ok := strings.CutPrefix(point, at+"/"); ok {
			if err := createMountPoint(dir, name, isDir); err != nil {
				return err
			}
		}
	}
	return nil
}

func createMountPoint(dir, name string, isDir bool) error {
	top := bind{Root: dir, Rel: "."}
	if isDir {
		return top.createDirs(name)
	}
	if err := top.createDirs(filepath.Dir(name)); err != nil {
		return err
	}
	root, err := top.openRoot()
	if err != nil {
		return err
	}
	defer root.Close()
	if _, err := root.Lstat(name); !errors.Is(err, fs.ErrNotExist) {
		return err
	}
	return root.WriteFile(name, nil, 0o644)
}

// checkFileMounts refuses a file at a directory of the image and the reverse, unless another mount hides that path.
func (r rootfs) checkFileMounts(launch record) error {
	points := launch.mountPoints()
	for _, m := range launch.Spec.Runtime.FilesAndSecrets() {
		hidden := false
		for point := range points {
			hidden = hidden || point != m.Path && model.Within(m.Path, point)
		}
		switch isDir := points[m.Path]; {
		case hidden || !r.has(m.Path):
		case r.isRun(m.Path):
			return fmt.Errorf("nothing can be mounted at %s, which is /run: choose a path below it", m.Path)
		case isDir && !r.has(m.Path+"/"):
			return fmt.Errorf("a directory cannot be mounted at %s: the image has a file there", m.Path)
		case !isDir && r.has(m.Path+"/"):
			return fmt.Errorf("a file cannot be mounted at %s: the image has a directory there; "+
				"append the name of the file", m.Path)
		}
	}
	return nil
}
