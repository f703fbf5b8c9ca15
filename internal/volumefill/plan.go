package volumefill

import (
	"bytes"
	"context"
	"crypto/rand"
	"fmt"
	"io"
	"os"
	"path"
	"path/filepath"
	"slices"
	"strings"

	"github.com/muster-cloud/muster/model"
)

// Server has the calls of a client that a fill needs.
type Server interface {
	FillManifest(ctx context.Context, volume string) ([]byte, error)
	FillConflicts(ctx context.Context, check model.FillCheck) ([]string, error)
	UploadMountedFile(ctx context.Context, body io.Reader, size int64) (checksum string, err error)
}

// Plan lists the changes to send for a volume. Its paths are relative to the source, which itself is ".".
type Plan struct {
	// Fill belongs into the runtime settings of every app that mounts the volume. It changes only with the source.
	Fill    model.VolumeFill
	First   bool     // no app fills the volume yet, so everything is sent
	Bytes   int64    // to send
	Changed []string // new and changed entries
	Kept    []string // entries that are deleted locally, and stay in the volume
	Skipped []string // devices, pipes and sockets

	source   *source
	manifest *manifest
	parts    []*part // to send
}

// Prepare compares a local file or directory with the last fill of a volume. It changes nothing. A source that does not
// exist counts as an empty directory, or leaves the last fill as it is. CONFLICT: a changed entry has changed in the
// volume too; INVALID: the source cannot be sent.
func Prepare(ctx context.Context, server Server, volume, sourcePath string) (*Plan, error) {
	last, err := server.FillManifest(ctx, volume)
	if err != nil {
		return nil, err
	}
	s, err := scanSource(ctx, sourcePath)
	var p *Plan
	if err == nil {
		p, err = newPlan(s, last)
	}
	if err != nil {
		return nil, model.Errorf(model.Invalid, "%s cannot be copied to the volume %s: %w", sourcePath, volume, err)
	}
	p.Fill.Volume = volume
	if err := p.checkConflicts(ctx, server, sourcePath); err != nil {
		return nil, err
	}
	return p, nil
}

// PrepareEmpty is Prepare for a source that does not exist. It reads no file.
func PrepareEmpty(ctx context.Context, server Server, volume string) (*Plan, error) {
	last, err := server.FillManifest(ctx, volume)
	if err != nil {
		return nil, err
	}
	p, err := newPlan(&source{}, last)
	if err != nil {
		return nil, err
	}
	p.Fill.Volume = volume
	return p, nil
}

// newPlan extends the last manifest, or begins a series if that is empty.
func newPlan(s *source, last []byte) (p *Plan, err error) {
	p = &Plan{First: len(last) == 0, Skipped: s.skipped, source: s}
	if p.First {
		p.manifest = &manifest{Series: rand.Text(), Entries: map[string]entry{".": {Content: directory, Mode: 0o755}}}
	} else if p.manifest, err = decodeManifest(bytes.NewReader(last)); err != nil {
		return nil, err
	}
	if err := p.mergeSource(); err != nil {
		return nil, err
	}
	p.dropUnusedParts()
	for _, name := range p.Changed {
		p.assignExtents(name)
	}
	switch fits := len(p.manifest.Parts)+len(p.parts) < model.MaxFillParts; {
	case fits:
		return p, p.computeChecksums(last)
	case p.First:
		return nil, fmt.Errorf("it has more than %d GiB: use a named volume, and fill it with muster cp",
			(model.MaxFillParts-1)*partSize>>30)
	}
	return newPlan(s, nil)
}

func (p *Plan) mergeSource() error {
	entries := p.manifest.Entries
	for _, name := range sortedPaths(entries) {
		if _, exists := p.source.entries[name]; !exists && name != "." {
			p.Kept = append(p.Kept, name)
		}
	}
	for _, name := range sortedPaths(p.source.entries) {
		e := p.source.entries[name]
		if before, known := entries[name]; known && !p.First {
			if e.equals(before) {
				continue
			}
			if (e.Content == directory) != (before.Content == directory) {
				return fmt.Errorf("%q has changed between file and directory: give it another name", name)
			}
		}
		e.Updated = !p.First
		entries[name] = e
		p.Changed = append(p.Changed, name)
	}
	return nil
}

// dropUnusedParts renumbers the parts that entries still refer to, in their order.
func (p *Plan) dropUnusedParts() {
	m := p.manifest
	used := make([]bool, len(m.Parts))
	for _, e := range m.Entries {
		for _, x := range e.Extents {
			used[x.Part] = true
		}
	}
	var kept []string
	numbers := make([]int, len(m.Parts))
	for n, checksum := range m.Parts {
		if used[n] {
			numbers[n] = len(kept)
			kept = append(kept, checksum)
		}
	}
	m.Parts = kept
	for _, e := range m.Entries {
		for k, x := range e.Extents {
			e.Extents[k].Part = numbers[x.Part]
		}
	}
}

// assignExtents appends the content of an entry to the new parts.
func (p *Plan) assignExtents(name string) {
	e := p.manifest.Entries[name]
	for offset := int64(0); offset < e.Size; {
		if len(p.parts) == 0 || p.parts[len(p.parts)-1].size == partSize {
			p.parts = append(p.parts, &part{})
		}
		last := p.parts[len(p.parts)-1]
		size := min(e.Size-offset, partSize-last.size)
		e.Extents = append(e.Extents, extent{len(p.manifest.Parts) + len(p.parts) - 1, last.size, size})
		last.pieces = append(last.pieces, piece{filepath.Join(p.source.root, name), offset, size})
		last.size += size
		offset += size
	}
	p.Bytes += e.Size
	p.manifest.Entries[name] = e
}

// computeChecksums completes the manifest and Fill. An unchanged manifest keeps its bytes, and so its checksum.
func (p *Plan) computeChecksums(last []byte) (err error) {
	for _, content := range p.parts {
		if err := content.computeChecksum(); err != nil {
			return err
		}
		p.manifest.Parts = append(p.manifest.Parts, content.checksum)
	}
	for _, name := range p.Changed {
		info, err := os.Lstat(filepath.Join(p.source.root, name))
		if err != nil || !info.IsDir() && !info.ModTime().Equal(p.source.entries[name].Time) {
			return errChanged
		}
	}
	list := &part{data: last}
	if p.First || len(p.Changed) > 0 {
		if list.data, err = p.manifest.encode(); err != nil {
			return err
		}
		p.parts = append(p.parts, list)
	}
	list.size = int64(len(list.data))
	err = list.computeChecksum()
	p.Fill.Checksums = append([]string{list.checksum}, p.manifest.Parts...)
	return err
}

// checkConflicts also asks about earlier updates, because a service may have written a file between check and fill.
func (p *Plan) checkConflicts(ctx context.Context, server Server, sourcePath string) error {
	var files []model.FillFile
	for _, name := range sortedPaths(p.source.entries) {
		if e := p.manifest.Entries[name]; p.First || e.Updated {
			files = append(files, model.FillFile{Path: name, Content: e.Content})
		}
	}
	var conflicts []string
	for batch := range slices.Chunk(files, model.MaxFillCheckFiles/2) {
		found, err := server.FillConflicts(ctx, model.FillCheck{Volume: p.Fill.Volume, Files: batch})
		if model.CodeOf(err) == model.Unavailable && len(p.Changed) == 0 {
			break
		} else if err != nil {
			return err
		}
		for _, name := range found {
			conflicts = append(conflicts, fmt.Sprintf("%q", filepath.Join(sourcePath, name)))
		}
	}
	const named = 5
	if more := len(conflicts) - named; more > 0 {
		conflicts = append(conflicts[:named], fmt.Sprintf("%d more", more))
	}
	if len(conflicts) == 0 {
		return nil
	}
	return model.Errorf(model.Conflict, "changed both here and in the volume %s: %s; undo the local change, or make "+
		"the two copies equal with muster cp", p.Fill.Volume, strings.Join(conflicts, ", "))
}

// Mount returns the mount of the source at a path of an instance. below names an entry to mount instead, or is empty.
func (p *Plan) Mount(at, below string) model.VolumeMount {
	return model.VolumeMount{
		Name:    p.Fill.Volume,
		Path:    at,
		Subpath: path.Join(Subpath, below),
		NoCopy:  true,
	}
}

// Upload sends what the server lacks. Deploy Fill within an hour.
func (p *Plan) Upload(ctx context.Context, server Server) error {
	for _, content := range p.parts {
		if err := content.sendTo(ctx, server); err != nil {
			return fmt.Errorf("send %s: %w", p.source.root, err)
		}
	}
	return nil
}
