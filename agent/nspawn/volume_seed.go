package nspawn

import (
	"context"
	"errors"
	"fmt"
	"io/fs"
	"os"
	"path"
	"slices"
	"strings"

	"golang.org/x/sys/unix"

	"github.com/muster-cloud/muster/agent/driver"
	"github.com/muster-cloud/muster/agent/nspawn/internal/machine"
	"github.com/muster-cloud/muster/agent/nspawn/internal/mounts"
	"github.com/muster-cloud/muster/agent/nspawn/internal/userns"
	"github.com/muster-cloud/muster/model"
)

// seedVolumes seeds the empty named volumes of a machine. It skips a volume that was added for the image but is going
// to be hidden, because no program would see those copies.
func (d *Driver) seedVolumes(ctx context.Context, r machine.Record) error {
	if len(r.Spec.Volumes) == 0 {
		return nil
	}
	image, done, err := machine.ViewImage(r.Root, r.Lower)
	if err != nil {
		return err
	}
	defer done()
	var added []int
	for _, n := range outermostFirst(r.Spec.Volumes) {
		if v := r.Spec.Volumes[n]; mounts.IsAddedForImage(r, n) {
			added = append(added, n)
		} else if v.Name != "" {
			if err := d.seedVolume(ctx, r.Spec, v, r.Binds[n], image); err != nil {
				return err
			}
		}
	}
	if len(added) == 0 {
		return nil
	}
	hidden := mounts.HiddenImageVolumes(d.opts.StateDir, r, image)
	for _, n := range added {
		if v := r.Spec.Volumes[n]; !slices.Contains(hidden, v.Name) {
			if err := d.seedVolume(ctx, r.Spec, v, r.Binds[n], image); err != nil {
				return err
			}
		}
	}
	return nil
}

// seedVolume creates the subpath of a mount if it is missing, and seeds what the mount shows.
func (d *Driver) seedVolume(
	ctx context.Context, spec driver.Spec, v model.VolumeMount, b machine.Bind, image machine.Rootfs,
) error {
	unlock, err := d.keys.lock(ctx, "volumes/"+v.Name)
	if err != nil {
		return err
	}
	defer unlock()
	if v.Subpath != "" {
		whole := machine.Bind{Root: b.Root, Rel: v.Name, ReadOnly: v.ReadOnly}
		if err := whole.CreateDirs(v.Subpath); err != nil {
			return fmt.Errorf("the subpath %s of the volume %s: %w", v.Subpath, v.Name, err)
		}
	}
	if v.NoCopy {
		return nil
	}
	seed := func() error { return seedVolume(b, ctx, image) }
	if err := d.refreshVolume(ctx, spec, v, b, seed); err != nil {
		return fmt.Errorf("copy %s of the image to the volume %s: %w", v.Path, v.Name, seedError(err, v.Path))
	}
	return nil
}

// seedError names the file of an error by its path in the machine, where the volume is mounted at dir.
func seedError(err error, dir string) error {
	failed, ok := errors.AsType[*fs.PathError](err)
	if !ok {
		return err
	}
	cause := failed.Err
	if errno, ok := errors.AsType[unix.Errno](cause); ok {
		cause = errno
	}
	if errors.Is(cause, unix.ENOSPC) {
		cause = fmt.Errorf("%w: free some space where the node stores the volume", cause)
	}
	if _, name, ok := strings.Cut(failed.Path, machine.SeedPartial+"/"); ok {
		return fmt.Errorf("write %.200q: %w", path.Join(dir, name), cause)
	}
	return fmt.Errorf("%s: %w", failed.Op, cause)
}

// seedVolume seeds a volume if it is empty, or continues after a crash.
func seedVolume(b machine.Bind, ctx context.Context, image machine.Rootfs) error {
	volume, err := b.OpenRoot()
	if err != nil {
		return nil // the supervisor reports that it cannot be mounted
	}
	defer volume.Close()
	if needed, err := resumeSeed(volume); err != nil || !needed {
		return err
	}
	source, err := image.Dir(b.At)
	if source == nil {
		return err
	}
	defer source.Close()
	if top, err := source.Stat("."); err == nil && machine.StatOf(top).Uid == userns.NodeRootOnDisk {
		return nil // a mount point that a failed start has left in a root volume
	}
	if err := copySeed(ctx, source, volume); errors.Is(err, unix.EROFS) {
		return nil
	} else if err != nil {
		return errors.Join(err, volume.RemoveAll(machine.SeedPartial))
	}
	return finishSeed(volume)
}

// resumeSeed finishes or deletes a seed that a crash has interrupted. It reports whether the volume is empty then.
func resumeSeed(volume *os.Root) (isEmpty bool, err error) {
	if info, err := volume.Lstat(machine.SeedComplete); err == nil && info.IsDir() {
		return false, finishSeed(volume)
	}
	if _, err := volume.Lstat(machine.SeedPartial); err == nil {
		if err := volume.RemoveAll(machine.SeedPartial); err != nil {
			return false, err
		}
	}
	return machine.IsUnused(volume, ".")
}

// copySeed creates SeedComplete.
func copySeed(ctx context.Context, source, volume *os.Root) error {
	top, err := volume.Stat(".")
	if err != nil {
		return err
	}
	c := machine.TreeCopy{From: source, To: volume, Below: machine.SeedPartial, Linked: map[uint64]string{}}
	if owner := machine.StatOf(top); owner.Uid != 0 {
		c.Owner = owner
	}
	if err := c.Copy(ctx, "."); err != nil {
		return err
	}
	dir, err := machine.OpenDir(volume, ".")
	if err != nil {
		return err
	}
	defer dir.Close()
	if c.Entries > 1 { // syncing can take long, and most images have just the directory
		if err := unix.Syncfs(int(dir.Fd())); err != nil {
			return err
		}
	}
	return errors.Join(volume.Rename(machine.SeedPartial, machine.SeedComplete), dir.Sync())
}

// finishSeed moves the entries of SeedComplete into the volume, without replacing any. A volume that still has the
// owner and mode of a new one gets those of the image's directory.
func finishSeed(volume *os.Root) error {
	if err := machine.MoveSeeds(volume, "."); err != nil {
		return err
	}
	seed, err := volume.Lstat(machine.SeedComplete)
	if err != nil {
		return err
	}
	dir, err := machine.OpenDir(volume, ".")
	if err != nil {
		return err
	}
	defer dir.Close()
	top, err := dir.Stat()
	if err != nil {
		return err
	}
	now, want := machine.StatOf(top), machine.StatOf(seed)
	// The owner is already that of the seed after a crash between the two calls.
	if top.Mode().Perm() == 0o755 && (now.Uid == 0 || now.Uid == want.Uid) {
		acls, err := machine.ReadDirACLs(volume, machine.SeedComplete)
		if err != nil {
			return err
		}
		if err := errors.Join(dir.Chown(int(want.Uid), int(want.Gid)), acls.Apply(dir, seed.Mode())); err != nil {
			return err
		}
	}
	return errors.Join(volume.RemoveAll(machine.SeedComplete), dir.Sync())
}
