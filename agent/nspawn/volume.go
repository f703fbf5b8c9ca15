package nspawn

import (
	"context"
	"errors"
	"fmt"
	"io"
	"io/fs"
	"os"
	"path/filepath"
	"slices"
	"strings"

	"github.com/muster-cloud/muster/agent/driver"
	"github.com/muster-cloud/muster/agent/nspawn/internal/machine"
	"github.com/muster-cloud/muster/agent/nspawn/internal/mounts"
	"github.com/muster-cloud/muster/internal/sys/replace"
	"github.com/muster-cloud/muster/model"
)

func (d *Driver) volumesDir() string { return filepath.Join(d.opts.StateDir, "volumes") }

// HostPaths returns the host paths that machines may mount, sorted.
func (d *Driver) HostPaths() []string { return slices.Sorted(slices.Values(d.opts.HostPaths)) }

// Volumes returns the names of the volumes, sorted, including volumes whose deletion was interrupted.
func (d *Driver) Volumes(context.Context) ([]string, error) {
	entries, err := os.ReadDir(d.volumesDir())
	if err != nil && !errors.Is(err, fs.ErrNotExist) {
		return nil, fmt.Errorf("list volumes: %w", err)
	}
	names := []string{}
	for _, entry := range entries {
		name := strings.TrimPrefix(entry.Name(), gone)
		if entry.IsDir() && model.CheckName("name", name) == nil {
			names = append(names, name)
		}
	}
	slices.Sort(names)
	return slices.Compact(names), nil
}

// RemoveVolume deletes a volume and its content. If ctx ends first, the volume is still listed, and the next call
// continues.
func (d *Driver) RemoveVolume(ctx context.Context, name string) error {
	if err := model.CheckName("name", name); err != nil {
		return err
	}
	trash := filepath.Join(d.volumesDir(), gone+name)
	if err := deleteTree(ctx, trash); err != nil { // left by an interrupted call
		return err
	}
	if err := d.moveVolume(name, trash); err != nil {
		return err
	}
	_ = os.Remove(d.seedMarkOf(name)) // a leftover mark matches no later volume
	mounts.ForgetVolume(d.opts.StateDir, name)

	return deleteTree(ctx, trash) // without d.mu, because a large volume takes long
}

// VolumesDir implements driver.VolumeFiles.
func (d *Driver) VolumesDir() (string, error) {
	return d.volumesDir(), os.MkdirAll(d.volumesDir(), 0o700)
}

// VolumeUsage implements driver.VolumeSizes.
func (d *Driver) VolumeUsage(ctx context.Context, name string) (int64, error) {
	if err := model.CheckName("name", name); err != nil {
		return 0, err
	}
	return usedBelow(ctx, filepath.Join(d.volumesDir(), name))
}

// RenameVolume implements driver.VolumeFiles.
func (d *Driver) RenameVolume(_ context.Context, from, to string) error {
	if err := errors.Join(model.CheckName("from", from), model.CheckName("to", to)); err != nil {
		return err
	}
	if machine.Exists(filepath.Join(d.volumesDir(), to)) {
		return fmt.Errorf("%w: volume %s", driver.ErrExists, to)
	}
	if err := d.moveVolume(from, filepath.Join(d.volumesDir(), to)); err != nil {
		return err
	}
	return replace.SyncDir(d.volumesDir())
}

// moveVolume moves a volume, if it exists, unless a machine mounts it.
func (d *Driver) moveVolume(name, to string) error {
	d.mu.Lock()
	defer d.mu.Unlock()
	path := filepath.Join(d.volumesDir(), name)
	if !machine.Exists(path) {
		return nil
	}
	all, _, err := d.statuses()
	if err != nil {
		return err
	}
	for _, m := range all {
		if m.Spec.Uses(name) || m.Damage != "" { // a damaged record may have had the volume
			return fmt.Errorf("%w: %s", driver.ErrInUse, m.Spec.Machine)
		}
	}
	return os.Rename(path, to)
}

// deleteTree deletes a directory if it exists. It stops when ctx ends.
func deleteTree(ctx context.Context, path string) error {
	root, err := os.OpenRoot(path)
	if errors.Is(err, fs.ErrNotExist) {
		return nil
	}
	if err != nil {
		return err
	}
	const levels = 3 // in which ctx is checked; deeper ones are deleted at once
	if err := errors.Join(empty(ctx, root, levels), root.Close()); err != nil {
		return err
	}
	return os.Remove(path)
}

// empty deletes the content of a directory.
func empty(ctx context.Context, root *os.Root, levels int) error {
	dir, err := root.Open(".")
	if err != nil {
		return err
	}
	defer dir.Close()
	for {
		entries, err := dir.ReadDir(machine.WalkPart)
		if errors.Is(err, io.EOF) {
			return nil
		}
		if err != nil {
			return err
		}
		for _, entry := range entries {
			if err := remove(ctx, root, entry, levels); err != nil {
				return err
			}
		}
	}
}

// remove deletes an entry of a directory.
func remove(ctx context.Context, root *os.Root, entry fs.DirEntry, levels int) error {
	if err := ctx.Err(); err != nil {
		return err
	}
	if entry.IsDir() && levels > 0 {
		sub, err := root.OpenRoot(entry.Name())
		if err != nil {
			return err
		}
		if err := errors.Join(empty(ctx, sub, levels-1), sub.Close()); err != nil {
			return err
		}
	}
	return root.RemoveAll(entry.Name())
}

// makeVolumes creates the missing volumes of a machine. The caller holds d.mu until the machine's record exists, so
// that none of the volumes can be removed before. If the server knows ids, the agent has created or checked them.
func (d *Driver) makeVolumes(spec driver.Spec) error {
	for _, v := range spec.Volumes {
		if v.Name == "" {
			continue
		}
		if err := os.MkdirAll(d.volumesDir(), 0o700); err != nil {
			return err
		}
		path := filepath.Join(d.volumesDir(), v.Name)
		err := os.Mkdir(path, 0o755)
		if errors.Is(err, fs.ErrExist) {
			continue
		}
		if err == nil {
			err = os.Chmod(path, 0o755) // regardless of the umask
		}
		if err != nil {
			return fmt.Errorf("create the volume %s: %w", v.Name, err)
		}
	}
	return nil
}

// blameMounts turns an error about the mounts of a machine into a refusal, so that it does not count against the node.
func blameMounts(err error) error {
	if _, hasCode := errors.AsType[*model.Error](err); hasCode {
		return err
	}
	return model.Errorf(model.Invalid, "%w", err)
}

// binds returns the mounts of a machine, or the error why one is not allowed.
func (d *Driver) binds(spec driver.Spec) ([]machine.Bind, error) {
	state, err := filepath.EvalSymlinks(d.opts.StateDir)
	if err != nil {
		return nil, err
	}
	var all []machine.Bind
	for _, v := range spec.Volumes {
		b := machine.Bind{Root: filepath.Join(state, "volumes"), At: v.Path, ReadOnly: v.ReadOnly}
		b.Rel = filepath.Join(v.Name, v.Subpath)
		b.Private = v.Name != ""
		if v.Tmpfs != "" {
			b.Root = filepath.Join(state, memoryVolumesDir)
		}
		if v.Name == "" {
			if b, err = d.hostBind(state, v); err != nil {
				return nil, err
			}
		}
		all = append(all, b)
	}
	return all, nil
}

// allowed checks that a host path is inside of an allowed one, also after following all links. It returns the allowed
// path and the rest, relative to it.
func (d *Driver) allowed(path string) (root, rel string, err error) {
	if !slices.ContainsFunc(d.opts.HostPaths, func(dir string) bool { return model.Within(path, dir) }) {
		return "", "", model.Errorf(model.Forbidden, "the bind mount %s is not allowed on this node: "+
			"start its agent with --allow-host-path %s, or use a named volume", path, path)
	}
	real, err := filepath.EvalSymlinks(path)
	if errors.Is(err, fs.ErrNotExist) {
		return "", "", model.Errorf(model.NotFound,
			"the bind mount source %s does not exist: create it on the node", path)
	}
	if err != nil {
		return "", "", fmt.Errorf("the bind mount %s: %w", path, err)
	}
	for _, dir := range d.opts.HostPaths {
		root, err := filepath.EvalSymlinks(dir)
		if err != nil || !model.Within(real, root) {
			continue
		}
		rel, err := filepath.Rel(root, real)
		return root, rel, err
	}
	return "", "", model.Errorf(model.Forbidden, "the bind mount %s resolves to %s, which is not allowed on this "+
		"node: start its agent with --allow-host-path %s, or remove the link", path, real, real)
}

// MountedFilesDir implements driver.MountedFiles.
func (d *Driver) MountedFilesDir() string {
	return filepath.Join(d.opts.StateDir, machine.MountedFilesDir)
}
