package volumefill

import (
	"bytes"
	"cmp"
	"context"
	"crypto/rand"
	"errors"
	"fmt"
	"io"
	"maps"
	"path"
	"slices"
	"strings"
	"time"

	"github.com/muster-cloud/muster/model"
)

// Server has the calls of a client that a fill needs.
type Server interface {
	Inspector
	FillConflicts(ctx context.Context, check model.FillCheck) ([]string, error)
	UploadMountedFile(ctx context.Context, body io.Reader, size int64) (checksum string, err error)
}

// Options change a plan. The zero value works.
type Options struct {
	// KeepData sends only the edits of configuration if other changes are not safe.
	KeepData bool
	// ReplaceData replaces all files of the volume by the source.
	ReplaceData bool
	// RollingOut says that the last fill may still be on its way to the node.
	RollingOut bool
	// Checkout identifies the directory of the project. Only the checkout that has sent a file changes its mode.
	Checkout string
	// OwnsUnmarked says that this checkout has also sent the files of version 0.3.
	OwnsUnmarked bool
	// MayBeData returns those of some text files that need the user's consent beside live data; default none.
	MayBeData func(paths []string) []string
	// Tracked has the files that git tracks; default none.
	Tracked map[string]bool
	// DeletedInGit returns those of the deleted files that leave a volume to which no service has written; default
	// none. It gets for each whether an earlier plan had it in Tracked.
	DeletedInGit func(deleted map[string]bool) []string
	// Prune removes all deleted files for which that is safe.
	Prune bool
}

// Plan lists the changes to send for a volume. Its paths are relative to the source, which itself is ".".
type Plan struct {
	// Fill belongs into the runtime settings of every app that mounts the volume. It changes only with the source.
	Fill   model.VolumeFill
	Source model.CheckoutPath // without its names and KeepsData

	First    bool   // the volume has no files yet, so everything is sent
	Replaces bool   // all of its files are replaced
	KeptAs   string // the volume that these become; empty: they are among the kept files
	Bytes    int64  // to send

	Changed    []string // new and changed entries
	SetAside   []string // live entries that are replaced or removed, and kept
	Doubtful   []string // the result of Options.MayBeData; KeepData withholds them
	Withheld   []string // changes that KeepData does not send
	Removed    []string // entries that are deleted locally, and leave the volume
	Kept       []string // entries that are deleted locally, and stay in the volume
	Edited     []string // unchanged text files that the volume has in another version, or no longer
	Dropped    []string // entries of earlier fills that the replacing source lacks
	OtherModes []string // entries that keep the mode from another checkout
	Skipped    []string // devices, pipes and sockets

	options  Options
	remote   remote
	source   *source
	state    state
	outdated bool      // the node or the server is of version 0.3
	last     *manifest // of the apps; it has no entries if there is none
	manifest *manifest
	parts    []*part // to send
}

// Conflict is the error for changes that are not safe, because of what services have written.
type Conflict struct {
	Paths []string
}

func (c *Conflict) Error() string {
	return fmt.Sprintf("%q has changed here, and services have written to it or beside it", c.Paths[0])
}

// Prepare compares a local file or directory with a volume. It changes nothing. A source that is "" or does not exist
// counts as an empty directory. CONFLICT, with a *Conflict: a change is not safe. UNAVAILABLE: there are
// changes, and the node cannot judge them. INVALID: the source cannot be sent.
func Prepare(ctx context.Context, server Server, volume, sourcePath string, o Options) (*Plan, error) {
	invalid := func(err error) error {
		return model.Errorf(model.Invalid, "%s cannot be copied to the volume %s: %w", sourcePath, volume, err)
	}
	p := &Plan{options: o, remote: remote{server, volume}, last: &manifest{}}
	given, err := p.readState(ctx)
	if err != nil {
		return nil, err
	}
	if p.source, err = scanSource(ctx, sourcePath, p.state.Record.Entries); err != nil {
		return nil, invalid(err)
	}
	if o.ReplaceData && len(p.source.entries) == 0 {
		return nil, invalid(errors.New("it does not exist; to start without data, create an empty directory"))
	}
	p.Source = p.source.describe()
	p.Skipped = p.source.skipped
	p.beginManifest()
	if err := p.mergeSource(); err != nil {
		return nil, invalid(err)
	}
	p.chooseRemovals()
	if given.Obstacle != "" {
		err = p.judgeUnseen(ctx, server, given.Obstacle)
	} else if !p.state.isBlank() && !p.Replaces {
		err = p.judgeChanges(ctx)
	}
	if err != nil {
		return nil, err
	}
	p.settleRemovals()
	if err := p.completeFill(given.Manifest); err != nil {
		return nil, invalid(err)
	}
	return p, nil
}

// readState assumes that a volume whose node cannot be asked has the last manifest.
func (p *Plan) readState(ctx context.Context) (*model.FillState, error) {
	given, err := p.remote.server.FillState(ctx, p.remote.volume, nil)
	if err == nil && len(given.Manifest) > 0 {
		p.last, err = decodeManifest(bytes.NewReader(given.Manifest))
	}
	if err != nil {
		return nil, err
	}
	p.outdated = given.Outdated
	if given.Obstacle != "" {
		p.state.Record = record{Series: p.last.Series, Entries: p.last.Entries, Current: p.last.ID}
		return given, nil
	}
	return given, p.remote.decodeAnswer(given, &p.state)
}

// beginManifest sets the manifest to what the volume has, or is about to get.
func (p *Plan) beginManifest() {
	m := &manifest{
		Series:  cmp.Or(p.state.Record.Series, p.last.Series, rand.Text()),
		Entries: map[string]entry{},
		ID:      rand.Text(),
		DataID:  p.last.DataID,
	}
	p.manifest = m
	switch {
	case p.options.ReplaceData && !p.state.isBlank():
		p.Replaces = true
		m.Series = rand.Text()
		m.DataID = rand.Text()
		m.Replaces = p.state.dataName()
		if !p.state.Mounted && p.state.Record.Entries["."].Content == directory {
			suffix := ".kept-" + time.Now().UTC().Format("20060102-") + strings.ToLower(m.ID[:4])
			m.KeptAs = fmt.Sprintf("%.*s%s", model.MaxNameBytes-len(suffix), p.remote.volume, suffix)
		}
	case p.options.RollingOut && p.last.Replaces == p.state.dataName():
		p.Replaces = true
		m.Series = p.last.Series
		m.Replaces = p.last.Replaces
		m.KeptAs = p.last.KeptAs
		maps.Copy(m.Entries, p.last.Entries)
	case p.state.isBlank():
		maps.Copy(m.Entries, p.last.Entries)
		maps.DeleteFunc(m.Entries, func(_ string, e entry) bool { return !p.last.hasContent(e, p.options.RollingOut) })
		p.First = len(m.Entries) == 0 || len(m.Entries) < len(p.last.Entries)
	default:
		maps.Copy(m.Entries, p.state.Record.Entries)
	}
	p.KeptAs = m.KeptAs
	if len(m.Entries)+len(p.source.entries) == 0 {
		m.Entries["."] = entry{Content: directory, Mode: 0o755}
	}
}

func (p *Plan) mergeSource() error {
	entries := p.manifest.Entries
	replaced := map[string]bool{}
	for _, name := range sortedPaths(p.source.entries) {
		e := p.source.entries[name]
		e.Checkout = p.options.Checkout
		e.Tracked = p.options.Tracked[name]
		before, known := entries[name]
		if known && (e.Content == directory) != (before.Content == directory) {
			return fmt.Errorf("%q has changed between file and directory: give it another name, or use --replace-data",
				name)
		}
		if known {
			e = p.inheritMode(name, e, before)
			replaced[name] = e.isBinary() && e.Content != before.Content
		}
		if !e.equals(before) {
			p.Changed = append(p.Changed, name)
		} else if _, edited := p.state.Edited[name]; edited && !p.Replaces {
			p.Edited = append(p.Edited, name)
		}
		entries[name] = e
	}
	for _, name := range sortedPaths(entries) {
		switch _, exists := p.source.entries[name]; {
		case exists || name == ".":
		case entries[name].isFile() && replaced[databaseOf(name)]:
			delete(entries, name)
		default:
			if exists, edited := p.state.Edited[name]; exists || !edited {
				p.Kept = append(p.Kept, name)
			}
		}
	}
	if p.Replaces {
		stays := func(name string) bool { return entries[name].Content != "" }
		p.Dropped = slices.DeleteFunc(sortedPaths(p.state.Record.Entries), stays)
	}
	return nil
}

// databaseOf returns the file whose journal a path may be, or "". An old journal would destroy a new database.
func databaseOf(name string) string {
	for _, suffix := range []string{"-wal", "-shm", "-journal", ".wal"} {
		if database, ok := strings.CutSuffix(name, suffix); ok {
			return database
		}
	}
	return ""
}

// inheritMode gives e the attributes of its predecessor, if they differ only as those of two checkouts do.
func (p *Plan) inheritMode(name string, e, before entry) entry {
	const executable = 0o100
	unmarked := before.Checkout == "" && e.Checkout != ""
	own := before.Checkout == e.Checkout || unmarked && p.options.OwnsUnmarked
	if unmarked && e.Content == before.Content { // version 0.3 sent none, and an upgrade restarts nothing
		e.Attributes = before.Attributes
	}
	if own || e.Mode&executable != before.Mode&executable || e.isLink() != before.isLink() {
		return e
	}
	if e.Mode != before.Mode {
		p.OtherModes = append(p.OtherModes, name)
	}
	e.Mode = before.Mode
	e.UID, e.GID = before.UID, before.GID
	e.Attributes = before.Attributes
	e.Checkout = before.Checkout
	return e
}

// WasReplaced reports whether the source was put back since the server remembered it, as from a backup, while the
// volume keeps other data.
func (p *Plan) WasReplaced(before model.CheckoutPath) bool {
	if !p.state.isWritten() || p.Replaces || before.Identity == "" {
		return false
	}
	at, _ := time.Parse(time.RFC3339Nano, before.ChangedAt)
	for name, changed := range p.source.changedAt {
		isSent := p.manifest.Entries[name].Content != p.state.Record.Entries[name].Content
		if !isSent && (changed.After(at) || before.Identity != p.Source.Identity) {
			return true
		}
	}
	return false
}

// WasRestored is WasReplaced without doubt, for the checkout that has deployed before. The source is another directory
// now, or it has received files that are not sent, or a file was put back over one that services may have written.
//
// The last case doesn't count with KeepData: the user has chosen the live data for the files of this directory. Files
// that git tracks never count, because a pipeline that clones into its emptied workspace puts all of them back.
func (p *Plan) WasRestored(before model.CheckoutPath) bool {
	if !p.state.isWritten() || p.Replaces {
		return false
	}
	at, _ := time.Parse(time.RFC3339Nano, before.ChangedAt)
	hadFiles := !at.IsZero()
	isOther := !hadFiles || before.Identity != p.Source.Identity
	for name, changed := range p.source.changedAt {
		wanted := p.manifest.Entries[name]
		_, isEdited := p.state.Edited[name]
		mayBeWritten := isEdited || wanted.isBinary() && p.state.Written[path.Dir(name)]
		switch isSent := wanted.Content != p.state.Record.Entries[name].Content; {
		case p.options.Tracked[name]:
		case isSent:
			if hadFiles && isOther && name != "." { // it would mix with the live data
				return true
			}
		case isOther, changed.After(at) && mayBeWritten && !p.options.KeepData:
			return true
		}
	}
	return false
}

// LacksData reports whether the source is missing or empty, while the volume keeps what services have written.
func (p *Plan) LacksData() bool {
	return p.state.isWritten() && !p.Replaces && len(p.source.changedAt) == 0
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
