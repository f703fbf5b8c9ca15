package volumedir

import (
	"bytes"
	"context"
	"errors"
	"fmt"
	"io/fs"
	"os"
	"os/exec"
	"path/filepath"
	"slices"
	"strings"
	"syscall"

	"golang.org/x/sys/unix"

	"github.com/muster-cloud/muster/internal/sys/diskreserve"
	"github.com/muster-cloud/muster/internal/sys/fscall"
	"github.com/muster-cloud/muster/internal/sys/replace"
)

// StagePrefix begins the name of the directory in a volume that has the new files of a Refill.
const StagePrefix = ".muster-restoring-"

const (
	lostAndFound = "lost+found"
)

// Refill replaces the files of a volume that is a mount point, and so cannot be renamed.
type Refill struct {
	Path    string // of the volume
	Job     string // tells this refill from others
	Kept    string // path of the directory to create for the former files
	Scratch string // path of that directory until it is complete
}

// Stage returns the directory in which the caller puts a directory with the volume's name and its new files.
func (r Refill) Stage() string { return filepath.Join(r.Path, StagePrefix+r.Job) }

// Prepare deletes the stages of earlier attempts. It returns an error if the present files could not be kept.
func (r Refill) Prepare() error {
	var needed int64
	inodes := map[uint64]bool{}
	err := filepath.WalkDir(r.Path, func(path string, entry fs.DirEntry, err error) error {
		switch {
		case err != nil || path == r.Path:
			return unlessAbsent(err)
		case entry.IsDir() && filepath.Dir(path) == r.Path && strings.HasPrefix(entry.Name(), StagePrefix):
			if err := os.RemoveAll(path); err != nil {
				return err
			}
			return fs.SkipDir
		case IsMountPoint(path):
			return fmt.Errorf("another file system is mounted at %s: unmount it first", path)
		}
		info, err := entry.Info()
		if err == nil {
			inodes[info.Sys().(*syscall.Stat_t).Ino] = true
		}
		if err == nil && !entry.IsDir() {
			needed += info.Sys().(*syscall.Stat_t).Blocks * 512
		}
		return unlessAbsent(err)
	})
	disk, diskErr := diskreserve.Measure(filepath.Dir(r.Kept))
	if err := errors.Join(err, diskErr); err != nil {
		return err
	}
	if needed > 0 && disk.Free < needed+diskreserve.RestoreMargin {
		return fmt.Errorf("keeping the present files of %s needs %d MiB in %s, which has %d MiB free: "+
			"free disk space, or move these files away", r.Path, (needed+diskreserve.RestoreMargin)>>20+1,
			filepath.Dir(r.Kept), disk.Free>>20)
	}
	if err := diskreserve.CheckInodes(disk, int64(len(inodes))); err != nil {
		return fmt.Errorf("keep the present files of %s in %s: %w", r.Path, filepath.Dir(r.Kept), err)
	}
	return nil
}

// Finish copies the former files to Kept, replaces them with the staged ones, and gives the volume an id. After an
// error or a crash, another call continues. Without a stage, as on another disk, it does nothing.
func (r Refill) Finish(ctx context.Context, id string) error {
	// The name of the directory with the new files records the progress, on the disk that it is about.
	files := filepath.Join(r.Stage(), filepath.Base(r.Path))
	for _, step := range []struct {
		done string
		run  func() error
	}{
		{".copied", func() error { return r.copyFormerFiles(ctx) }},
		{".cleared", r.deleteFormerFiles},
		{".moved", func() error { return r.moveNewFiles(files, id) }},
	} {
		next := filepath.Join(r.Stage(), step.done)
		if _, err := os.Lstat(files); err == nil {
			if err := errors.Join(step.run(), syncFS(r.Path)); err != nil {
				return err
			}
			if err := errors.Join(os.Rename(files, next), replace.SyncDir(r.Stage())); err != nil {
				return err
			}
		} else if !errors.Is(err, fs.ErrNotExist) {
			return err
		}
		files = next
	}
	return os.RemoveAll(r.Stage())
}

// formerFiles returns the paths of the volume's entries except for the stage.
func (r Refill) formerFiles() (paths []string, err error) {
	entries, err := os.ReadDir(r.Path)
	for _, entry := range entries {
		if path := filepath.Join(r.Path, entry.Name()); path != r.Stage() {
			paths = append(paths, path)
		}
	}
	return paths, err
}

func (r Refill) copyFormerFiles(ctx context.Context) error {
	paths, err := r.formerFiles()
	if err := errors.Join(err, os.RemoveAll(r.Scratch), os.Mkdir(r.Scratch, 0o700)); err != nil {
		return err
	}
	const perCommand = 1000
	for some := range slices.Chunk(paths, perCommand) {
		args := append([]string{"-a", "-t", r.Scratch, "--"}, some...)
		if out, err := exec.CommandContext(ctx, "cp", args...).CombinedOutput(); err != nil {
			return errors.Join(fmt.Errorf("keep the previous files: %w: %s", err, bytes.TrimSpace(out)),
				os.RemoveAll(r.Scratch))
		}
	}
	return errors.Join(copyAttributes(r.Path, r.Scratch), syncFS(r.Scratch))
}

func (r Refill) deleteFormerFiles() error {
	if err := unlessAbsent(os.Rename(r.Scratch, r.Kept)); err != nil {
		return err
	}
	if err := syncFS(r.Kept); err != nil { // also if there is no copy
		return err
	}
	if err := Renew(r.Path); err != nil { // a part of the files must not pass for the volume
		return err
	}
	paths, err := r.formerFiles()
	for _, path := range paths {
		if filepath.Base(path) != lostAndFound {
			err = errors.Join(err, os.RemoveAll(path))
		}
	}
	return err
}

func (r Refill) moveNewFiles(from, id string) error {
	entries, err := os.ReadDir(from)
	for _, entry := range entries {
		to := filepath.Join(r.Path, entry.Name())
		if entry.Name() == lostAndFound {
			err = errors.Join(err, os.RemoveAll(to))
		}
		err = errors.Join(err, os.Rename(filepath.Join(from, entry.Name()), to))
	}
	if err := errors.Join(err, copyAttributes(from, r.Path)); err != nil {
		return err
	}
	return SetID(r.Path, id)
}

// copyAttributes gives a directory the owner, the mode and the extended attributes of another, without its id.
func copyAttributes(from, to string) error {
	var stat unix.Stat_t
	if err := unix.Lstat(from, &stat); err != nil {
		return err
	}
	source := fscall.AttributesAtNoFollow(from)
	names, _ := source.Names() // what can't be read stays behind
	for _, name := range names {
		value, err := source.Value(name)
		if err != nil || slices.Contains(attributes(), name) {
			continue
		}
		if err := unix.Lsetxattr(to, name, value, 0); err != nil && !isUnsupported(err) {
			return err
		}
	}
	return errors.Join(os.Lchown(to, int(stat.Uid), int(stat.Gid)), unix.Chmod(to, uint32(stat.Mode)&0o7777))
}

func syncFS(path string) error {
	dir, err := openDir(path)
	if err != nil {
		return err
	}
	return errors.Join(fscall.Syncfs(int(dir.Fd())), dir.Close())
}
