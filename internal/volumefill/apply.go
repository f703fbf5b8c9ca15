package volumefill

import (
	"cmp"
	"context"
	"errors"
	"fmt"
	"io"
	"maps"
	"os"
	"path"
	"slices"
	"strconv"
	"strings"

	"github.com/muster-cloud/muster/internal/upload"
)

// OpenPart opens the stored form of a part of a fill. Number 0 is the manifest.
type OpenPart func(number int) (*os.File, error)

// fill is one run of Apply.
type fill struct {
	*volume
	wanted    *manifest
	open      OpenPart
	parts     map[int]*os.File
	touched   map[string]bool // directories to sync
	conflicts []string
}

// Apply brings the volume at dir to the state of a fill, and returns the paths that it left out because they have
// changed in the volume. It opens only the parts that it needs. After an interruption, the next call continues. Calls
// for one volume must not overlap.
func Apply(ctx context.Context, dir string, open OpenPart) (conflicts []string, err error) {
	v, err := openVolume(dir)
	if err != nil {
		return nil, err
	}
	f := &fill{
		volume:  v,
		open:    open,
		parts:   map[int]*os.File{},
		touched: map[string]bool{},
	}
	defer f.closeFiles()
	list, err := f.readPart(0)
	if err != nil {
		return nil, err
	}
	if f.wanted, err = decodeManifest(list); err != nil {
		return nil, err
	}
	if f.wanted.Series == v.last.Series && maps.EqualFunc(f.wanted.Entries, v.last.Entries, entry.equals) {
		return nil, nil
	}
	if err := cmp.Or(v.RemoveAll(stageName), v.Mkdir(stageName, 0o700)); err != nil {
		return nil, err
	}
	if err = f.writeChanges(ctx); err == nil {
		f.removeLaterEntries()
		err = f.writeRecord()
	}
	return f.conflicts, errors.Join(err, v.RemoveAll(stageName))
}

func (f *fill) closeFiles() {
	for _, file := range f.parts {
		_ = file.Close() // only read
	}
	_ = f.Close()
}

func (f *fill) readPart(number int) (*io.SectionReader, error) {
	if f.parts[number] == nil {
		file, err := f.open(number)
		if err != nil {
			return nil, err
		}
		f.parts[number] = file
	}
	return upload.FileIn(f.parts[number])
}

func stagedName(n int) string { return path.Join(stageName, strconv.Itoa(n)) }

// writeChanges makes all new entries durable before it moves any, because a torn file would pass for a service's.
func (f *fill) writeChanges(ctx context.Context) error {
	var staged, unsynced []string
	for _, name := range sortedPaths(f.wanted.Entries) {
		e, needed, err := f.decideEntry(name)
		if to := stagedName(len(staged)); needed {
			err = f.createEntry(to, e)
			staged = append(staged, name)
			if !strings.HasPrefix(e.Content, linkPrefix) {
				unsynced = append(unsynced, to)
			}
		}
		if err := cmp.Or(err, ctx.Err()); err != nil {
			return fmt.Errorf("write %.200q: %w", name, err)
		}
	}
	if err := f.syncEntries(unsynced); err != nil {
		return err
	}
	for n, name := range staged {
		if err := f.moveIntoPlace(stagedName(n), name); err != nil {
			return err
		}
	}
	return nil
}

// decideEntry returns the entry to create, if any. It applies a change of the mode alone at once. A replaced entry
// keeps its owner, and a mode that the source has not changed, because images often adjust both when they start.
func (f *fill) decideEntry(name string) (e entry, needed bool, err error) {
	e = f.wanted.Entries[name]
	last := f.last.Entries[name]
	if e.equals(last) {
		return e, false, nil
	}
	switch present := f.readEntry(name); {
	case present.Content == e.Content, last.Content == e.Content:
		if present.equals(last) && !strings.HasPrefix(e.Content, linkPrefix) {
			err = f.Chmod(path.Join(Subpath, name), e.Mode)
		}
		return e, false, err
	case !f.mayReplace(name, present.Content, e.Content):
		f.conflicts = append(f.conflicts, name)
		return e, false, nil
	case present.Content != "":
		e.UID, e.GID = present.UID, present.GID
		if e.Mode == last.Mode {
			e.Mode = present.Mode
		}
	}
	return e, true, nil
}

func (f *fill) createEntry(name string, e entry) (err error) {
	if target, isLink := strings.CutPrefix(e.Content, linkPrefix); isLink {
		return cmp.Or(f.Symlink(target, name), f.Lchown(name, e.UID, e.GID))
	}
	if e.Content == directory {
		err = f.Mkdir(name, 0o700)
	} else {
		err = f.createFile(name, e)
	}
	return cmp.Or(err, f.Lchown(name, e.UID, e.GID), f.Chmod(name, e.Mode), f.Chtimes(name, e.Time, e.Time))
}

func (f *fill) createFile(name string, e entry) error {
	var pieces []io.Reader
	for _, x := range e.Extents {
		content, err := f.readPart(x.Part + 1)
		if err != nil {
			return err
		}
		pieces = append(pieces, io.NewSectionReader(content, x.Offset, x.Size))
	}
	file, err := f.OpenFile(name, os.O_WRONLY|os.O_CREATE|os.O_EXCL, 0o600)
	if err != nil {
		return err
	}
	content, _, err := hashContent(io.TeeReader(io.MultiReader(pieces...), file))
	if err == nil && content != e.Content {
		err = errors.New("its content does not match its checksum")
	}
	return errors.Join(err, file.Close())
}

// moveIntoPlace compares again, because another instance may have written to the volume during the download.
func (f *fill) moveIntoPlace(staged, name string) error {
	present, wanted := f.readEntry(name).Content, f.wanted.Entries[name].Content
	if present == wanted {
		return nil
	}
	if !f.mayReplace(name, present, wanted) {
		f.conflicts = append(f.conflicts, name)
		return nil
	}
	to := path.Join(Subpath, name)
	f.touched[path.Dir(to)] = true
	return cmp.Or(f.MkdirAll(path.Dir(to), 0o755), f.Rename(staged, to))
}

// removeLaterEntries completes a rollback. The manifests of a series only grow, so a later one has added what the
// wanted one lacks.
func (f *fill) removeLaterEntries() {
	if f.wanted.Series != f.last.Series {
		return
	}
	for _, name := range slices.Backward(sortedPaths(f.last.Entries)) {
		if _, wanted := f.wanted.Entries[name]; !wanted && f.readEntry(name).Content == f.last.Entries[name].Content {
			name = path.Join(Subpath, name)
			_ = f.Remove(name) // a directory with files of a service stays
			f.touched[path.Dir(name)] = true
		}
	}
}

// writeRecord stores what was written. The checksums of the parts stay out, because they give access to uploads.
func (f *fill) writeRecord() error {
	record := &manifest{Series: f.wanted.Series, Entries: map[string]entry{}}
	for name, e := range f.wanted.Entries {
		e.Extents = nil
		record.Entries[name] = e
	}
	for _, name := range f.conflicts {
		record.Entries[name] = f.last.Entries[name]
	}
	packed, err := record.encode()
	if err != nil {
		return err
	}
	staged := path.Join(stageName, recordName)
	if err := f.WriteFile(staged, packed, 0o600); err != nil {
		return err
	}
	if err := f.syncEntries(slices.AppendSeq([]string{staged}, maps.Keys(f.touched))); err != nil {
		return err
	}
	return cmp.Or(f.Rename(staged, recordName), f.syncEntries([]string{"."}))
}
