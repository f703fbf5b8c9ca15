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
	"strconv"
	"strings"

	"golang.org/x/sys/unix"

	"github.com/muster-cloud/muster/agent/driver"
	"github.com/muster-cloud/muster/internal/replace"
	"github.com/muster-cloud/muster/model"
)

// bind is a directory or file of the host that is mounted into a machine.
type bind struct {
	Root     string `json:"root"` // directory that the mount has to stay in, without symbolic links
	Rel      string `json:"rel"`  // path below Root
	At       string `json:"at"`   // mount point in the machine
	ReadOnly bool   `json:"readOnly"`
	// Private keeps later mounts of the host out. One over a volume would split the writes between two directories.
	Private bool `json:"private,omitempty"`
}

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
	if exists(filepath.Join(d.volumesDir(), to)) {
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
	if !exists(path) {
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
		entries, err := dir.ReadDir(walkPart)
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

// binds returns the mounts of a machine, or the error why one is not allowed.
func (d *Driver) binds(spec driver.Spec) ([]bind, error) {
	state, err := filepath.EvalSymlinks(d.opts.StateDir)
	if err != nil {
		return nil, err
	}
	var all []bind
	for _, v := range spec.Volumes {
		b := bind{Root: filepath.Join(state, "volumes"), At: v.Path, ReadOnly: v.ReadOnly}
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
		return "", "", model.Errorf(model.Forbidden, "the host path %s is not allowed on this node: start its agent with --allow-host-path %s, or use a named volume", path, path)
	}
	real, err := filepath.EvalSymlinks(path)
	if errors.Is(err, fs.ErrNotExist) {
		return "", "", model.Errorf(model.NotFound, "the host path %s does not exist: create it on the node", path)
	}
	if err != nil {
		return "", "", fmt.Errorf("the host path %s: %w", path, err)
	}
	for _, dir := range d.opts.HostPaths {
		root, err := filepath.EvalSymlinks(dir)
		if err != nil || !model.Within(real, root) {
			continue
		}
		rel, err := filepath.Rel(root, real)
		return root, rel, err
	}
	return "", "", model.Errorf(model.Forbidden, "the host path %s resolves to %s, which is not allowed on this node: start its agent with --allow-host-path %s, or remove the link", path, real, real)
}

// stagedAt returns where the supervisor mounts a machine's n-th bind, for systemd-nspawn to mount it from there.
func stagedAt(n int) string { return filepath.Join(runtimeDir, "muster.volumes", strconv.Itoa(n)) }

// stage mounts the binds of a machine in the supervisor's own mount namespace. It follows no links, because other
// machines can write to allowed directories, and could replace a directory by a link after the check.
func (r record) stage() error {
	for n, b := range r.Binds {
		if err := b.stage(stagedAt(n)); err != nil {
			return fmt.Errorf("mount %s at %s: %w", filepath.Join(b.Root, b.Rel), b.At, err)
		}
	}
	return nil
}

func (b bind) stage(target string) error {
	fd, err := b.open()
	if err != nil {
		return err
	}
	defer unix.Close(fd)
	var info unix.Stat_t
	if err := unix.Fstat(fd, &info); err != nil {
		return err
	}
	if err := os.MkdirAll(filepath.Dir(target), 0o700); err != nil {
		return err
	}
	if info.Mode&unix.S_IFMT == unix.S_IFDIR {
		err = os.Mkdir(target, 0o700)
	} else {
		err = os.WriteFile(target, nil, 0o600)
	}
	if err != nil {
		return err
	}
	err = unix.Mount("/proc/self/fd/"+strconv.Itoa(fd), target, "", unix.MS_BIND|unix.MS_REC, "")
	if err != nil || !b.Private {
		return err
	}
	return unix.Mount("", target, "", unix.MS_PRIVATE, "")
}

// open returns a descriptor that can only be used for mounting.
func (b bind) open() (int, error) {
	const flags = unix.O_PATH | unix.O_CLOEXEC
	dir, err := unix.Openat2(unix.AT_FDCWD, b.Root, &unix.OpenHow{Flags: flags, Resolve: unix.RESOLVE_NO_SYMLINKS})
	if err != nil || b.Rel == "." {
		return dir, err
	}
	defer unix.Close(dir)
	return unix.Openat2(dir, b.Rel, &unix.OpenHow{
		Flags: flags, Resolve: unix.RESOLVE_BENEATH | unix.RESOLVE_NO_SYMLINKS | unix.RESOLVE_NO_MAGICLINKS,
	})
}

// bindArguments returns the arguments that make systemd-nspawn mount the staged binds.
func (r record) bindArguments() []string {
	var args []string
	for n, b := range r.allBinds() {
		flag := "--bind="
		if b.ReadOnly {
			flag = "--bind-ro="
		}
		args = append(args, flag+stagedAt(n)+":"+strings.NewReplacer(`\`, `\\`, ":", `\:`).Replace(b.At))
	}
	return args
}
