package volumefill

import (
	"errors"
	"fmt"
	"io/fs"
	"os"
	"path"

	"golang.org/x/sys/unix"

	"github.com/muster-cloud/muster/model"
)

// foreign is the content of an entry that no manifest can have, such as a socket or a path below a file.
const foreign = "other"

// volume is the directory of a volume, with the record of its last fill.
type volume struct {
	*os.Root
	last *manifest
}

func openVolume(dir string) (*volume, error) {
	root, err := os.OpenRoot(dir)
	if err != nil {
		return nil, err
	}
	v := &volume{Root: root, last: &manifest{}}
	f, err := v.openFile(recordName)
	if err == nil {
		defer f.Close()
		v.last, err = decodeManifest(f)
	}
	if err != nil && !errors.Is(err, fs.ErrNotExist) {
		return nil, errors.Join(fmt.Errorf("%s: %w", path.Join(dir, recordName), err), root.Close())
	}
	return v, nil
}

// openFile does not block if an instance has replaced the file by a pipe.
func (v *volume) openFile(name string) (*os.File, error) {
	return v.OpenFile(name, os.O_RDONLY|unix.O_NONBLOCK, 0)
}

// readEntry describes what the volume has at a path of the source.
func (v *volume) readEntry(name string) entry {
	name = path.Join(Subpath, name)
	info, err := v.Lstat(name)
	if errors.Is(err, fs.ErrNotExist) {
		return entry{}
	} else if err != nil {
		return entry{Content: foreign}
	}
	e := attributesOf(info)
	if e.Content, err = v.readContent(name, info.Mode().Type()); err != nil {
		e.Content = foreign
	}
	return e
}

func (v *volume) readContent(name string, kind fs.FileMode) (string, error) {
	switch {
	case kind.IsDir():
		return directory, nil
	case kind == fs.ModeSymlink:
		target, err := v.Readlink(name)
		return linkPrefix + target, err
	case !kind.IsRegular():
		return foreign, nil
	}
	f, err := v.openFile(name)
	if err != nil {
		return "", err
	}
	defer f.Close()
	content, _, err := hashContent(f)
	return content, err
}

// mayReplace reports whether nothing is lost if the present content of an entry becomes the wanted one.
func (v *volume) mayReplace(name, present, wanted string) bool {
	sameKind := present == "" || (present == directory) == (wanted == directory)
	return present == wanted || present == v.last.Entries[name].Content && sameKind
}

// FindConflicts reports for each file whether a fill of the volume at dir would leave it out.
func FindConflicts(dir string, files []model.FillFile) ([]bool, error) {
	v, err := openVolume(dir)
	if err != nil {
		return nil, err
	}
	defer v.Close()
	conflicts := make([]bool, len(files))
	for n, f := range files {
		conflicts[n] = f.Content != v.last.Entries[f.Path].Content &&
			!v.mayReplace(f.Path, v.readEntry(f.Path).Content, f.Content)
	}
	return conflicts, nil
}

// syncEntries makes files and directories durable.
func (v *volume) syncEntries(names []string) error {
	const many = 200 // for which one call for the file system is faster
	sync := unix.Fsync
	if len(names) > many {
		names = []string{"."}
		sync = unix.Syncfs
	}
	for _, name := range names {
		f, err := v.openFile(name)
		if errors.Is(err, fs.ErrNotExist) {
			continue
		} else if err != nil {
			return err
		}
		if err := errors.Join(sync(int(f.Fd())), f.Close()); err != nil {
			return err
		}
	}
	return nil
}
