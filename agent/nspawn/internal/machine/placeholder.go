package machine

import (
	"errors"
	"io"
	"io/fs"
	"os"
	"path"
	"syscall"

	"github.com/muster-cloud/muster/internal/sys/imageattr"
)

// A machine that mounts a volume read-only can start before the app whose image has the volume's files. The mount
// points that such a reader needs must not make the volume look used, or the app would never get its files. So they are
// placeholders: they have the sticky bit, which means nothing for a file or for a directory with a single writer.
// Unlike an extended attribute, that bit is set in the call that creates the entry, and every file system and backup
// keeps it.
const (
	PlaceholderDir  = syscall.S_ISVTX | 0o755
	PlaceholderFile = syscall.S_ISVTX | 0o644
)

// IsPlaceholder reports whether an entry of a volume was created as a mount point of a reader, or on the way to one.
func IsPlaceholder(info fs.FileInfo) bool {
	hasOneWriter := info.Mode().Perm()&0o022 == 0
	return info.Mode()&fs.ModeSticky != 0 && hasOneWriter && (info.IsDir() || info.Mode().IsRegular())
}

// IsUnused reports whether a directory of a volume has only placeholders, and what an empty file system has.
func IsUnused(volume *os.Root, name string) (bool, error) {
	names, err := NamesIn(volume, name, WalkPart)
	if err != nil || len(names) == WalkPart {
		return false, err
	}
	for _, entry := range names {
		entry = path.Join(name, entry)
		if entry != LostAndFound && entry != SeedPartial && !isEmptyPlaceholder(volume, entry) {
			return false, nil
		}
	}
	return true, nil
}

func isEmptyPlaceholder(volume *os.Root, name string) bool {
	info, err := volume.Lstat(name)
	if err != nil || !IsPlaceholder(info) {
		return false
	}
	if !info.IsDir() {
		return info.Size() == 0
	}
	isUnused, _ := IsUnused(volume, name)
	return isUnused
}

// moveSeed moves an entry of SeedComplete to its place in the volume, and replaces no data. It fills a placeholder in
// place, because the kernel detaches a running reader's mount if its mount point is replaced. The mode is set last, so
// the next call continues after a crash.
func moveSeed(volume *os.Root, name string) error {
	from := path.Join(SeedComplete, name)
	existing, err := volume.Lstat(name)
	if errors.Is(err, fs.ErrNotExist) {
		return volume.Rename(from, name)
	}
	if err != nil || !IsPlaceholder(existing) {
		return err
	}
	seed, err := volume.Lstat(from)
	if err != nil {
		return err
	}
	if seed.Mode().Type() == existing.Mode().Type() {
		return fillPlaceholder(volume, name, seed)
	}
	if !isEmptyPlaceholder(volume, name) {
		return nil
	}
	if err := volume.RemoveAll(name); err != nil {
		return err
	}
	return volume.Rename(from, name)
}

func fillPlaceholder(volume *os.Root, name string, seed fs.FileInfo) error {
	// O_NONBLOCK: another machine may have put a pipe in the place of either entry.
	original, err := volume.OpenFile(path.Join(SeedComplete, name), os.O_RDONLY|syscall.O_NONBLOCK, 0)
	if err != nil {
		return err
	}
	defer original.Close()
	attributes, err := imageattr.Read(original, seed.IsDir())
	if err != nil {
		return err
	}
	flags, fill := os.O_WRONLY, func(to *os.File) error {
		_, err := io.Copy(to, original)
		return err
	}
	if seed.IsDir() {
		flags, fill = syscall.O_DIRECTORY, func(*os.File) error { return MoveSeeds(volume, name) }
	}
	f, err := volume.OpenFile(name, flags|syscall.O_NONBLOCK, 0)
	if err != nil {
		return err
	}
	if err := errors.Join(fill(f), f.Sync()); err != nil {
		return errors.Join(err, f.Close())
	}
	return (&TreeCopy{To: volume}).finish(f, name, seed, attributes)
}

// MoveSeeds moves the entries of a directory of SeedComplete to their places in the volume.
func MoveSeeds(volume *os.Root, dir string) error {
	names, err := NamesIn(volume, path.Join(SeedComplete, dir), -1)
	if err != nil {
		return err
	}
	for _, name := range names {
		if err := moveSeed(volume, path.Join(dir, name)); err != nil {
			return err
		}
	}
	return nil
}
