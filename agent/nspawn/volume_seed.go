package nspawn

import (
	"context"
	"errors"
	"fmt"
	"io"
	"io/fs"
	"os"
	"path"
	"slices"
	"strings"

	"golang.org/x/sys/unix"

	"github.com/muster-cloud/muster/model"
)

// An empty volume is seeded with the files that the image has at its path. The volume's directory cannot be replaced,
// because it may be a mount point or in use. So the copy is made inside it, and committed by a rename.
const (
	seedPartial  = ".muster-seeding" // an incomplete copy: the next start deletes it
	seedComplete = ".muster-seeded"  // a complete copy: the next start moves the rest of it into place
	lostAndFound = "lost+found"      // part of an empty file system
)

// seedVolumes seeds the empty named volumes of a machine.
func (d *Driver) seedVolumes(ctx context.Context, r record) error {
	if len(r.Spec.Volumes) == 0 {
		return nil
	}
	image, done, err := viewImage(r.Root, r.Lower)
	if err != nil {
		return err
	}
	defer done()
	for _, n := range outermostFirst(r.Spec.Volumes) {
		if v := r.Spec.Volumes[n]; v.Name != "" {
			if err := d.seedVolume(ctx, v, r.Binds[n], image); err != nil {
				return err
			}
		}
	}
	return nil
}

// seedVolume creates the subpath of a mount if it is missing, and seeds what the mount shows.
func (d *Driver) seedVolume(ctx context.Context, v model.VolumeMount, b bind, image rootfs) error {
	unlock, err := d.keys.lock(ctx, "volumes/"+v.Name)
	if err != nil {
		return err
	}
	defer unlock()
	if v.Subpath != "" {
		if err := (bind{Root: b.Root, Rel: v.Name}).createDirs(v.Subpath); err != nil {
			return fmt.Errorf("the subpath %s of the volume %s: %w", v.Subpath, v.Name, err)
		}
	}
	if v.NoCopy {
		return nil
	}
	if err := b.seed(ctx, image); err != nil {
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
	if _, name, ok := strings.Cut(failed.Path, seedPartial+"/"); ok {
		return fmt.Errorf("write %.200q: %w", path.Join(dir, name), cause)
	}
	return fmt.Errorf("%s: %w", failed.Op, cause)
}

// openRoot opens the directory of a volume.
func (b bind) openRoot() (*os.Root, error) {
	fd, err := b.open()
	if err != nil {
		return nil, err
	}
	defer unix.Close(fd)
	return os.OpenRoot(descriptorPath(fd) + "/")
}

// seed seeds a volume if it is empty, or continues after a crash.
func (b bind) seed(ctx context.Context, image rootfs) error {
	volume, err := b.openRoot()
	if err != nil {
		return nil // the supervisor reports that it cannot be mounted
	}
	defer volume.Close()
	if info, err := volume.Lstat(seedComplete); err == nil && info.IsDir() {
		return finishSeed(volume)
	}
	if _, err := volume.Lstat(seedPartial); err == nil {
		if err := volume.RemoveAll(seedPartial); err != nil {
			return err
		}
	}
	names, err := namesIn(volume, ".", 2)
	if err != nil || slices.ContainsFunc(names, func(name string) bool { return name != lostAndFound }) {
		return err
	}
	source, err := image.dir(b.At)
	if source == nil {
		return err
	}
	defer source.Close()
	if err := copySeed(ctx, source, volume); errors.Is(err, unix.EROFS) {
		return nil
	} else if err != nil {
		return errors.Join(err, volume.RemoveAll(seedPartial))
	}
	return finishSeed(volume)
}

// copySeed creates seedComplete.
func copySeed(ctx context.Context, source, volume *os.Root) error {
	top, err := volume.Stat(".")
	if err != nil {
		return err
	}
	c := treeCopy{from: source, to: volume, below: seedPartial, linked: map[uint64]string{}}
	if owner := statOf(top); owner.Uid != 0 {
		c.owner = owner
	}
	if err := c.copy(ctx, "."); err != nil {
		return err
	}
	dir, err := openDir(volume, ".")
	if err != nil {
		return err
	}
	defer dir.Close()
	if c.entries > 1 { // syncing can take long, and most images have just the directory
		if err := unix.Syncfs(int(dir.Fd())); err != nil {
			return err
		}
	}
	return errors.Join(volume.Rename(seedPartial, seedComplete), dir.Sync())
}

// finishSeed moves the entries of seedComplete into the volume, without replacing any. A volume that still has the
// owner and mode of a new one gets those of the image's directory.
func finishSeed(volume *os.Root) error {
	names, err := namesIn(volume, seedComplete, -1)
	if err != nil {
		return err
	}
	for _, name := range names {
		if _, err = volume.Lstat(name); errors.Is(err, fs.ErrNotExist) {
			err = volume.Rename(seedComplete+"/"+name, name)
		}
		if err != nil {
			return err
		}
	}
	seed, err := volume.Lstat(seedComplete)
	if err != nil {
		return err
	}
	dir, err := openDir(volume, ".")
	if err != nil {
		return err
	}
	defer dir.Close()
	top, err := dir.Stat()
	if err != nil {
		return err
	}
	now, want := statOf(top), statOf(seed)
	// The owner is already that of the seed after a crash between the two calls.
	if top.Mode().Perm() == 0o755 && (now.Uid == 0 || now.Uid == want.Uid) {
		if err := errors.Join(dir.Chown(int(want.Uid), int(want.Gid)), dir.Chmod(seed.Mode())); err != nil {
			return err
		}
	}
	return errors.Join(volume.RemoveAll(seedComplete), dir.Sync())
}

// openDir opens a directory. It does not block if a machine has replaced the directory by a pipe.
func openDir(root *os.Root, name string) (*os.File, error) {
	return root.OpenFile(name, os.O_RDONLY|unix.O_DIRECTORY, 0)
}

// namesIn returns at most limit names of a directory; all if limit is negative.
func namesIn(root *os.Root, name string, limit int) ([]string, error) {
	dir, err := openDir(root, name)
	if err != nil {
		return nil, err
	}
	defer dir.Close()
	names, err := dir.Readdirnames(limit)
	if errors.Is(err, io.EOF) {
		err = nil
	}
	return names, err
}
