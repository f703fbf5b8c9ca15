package volumefill

import (
	"context"
	"errors"
	"maps"
	"os"
	"path"
	"slices"
	"strconv"
	"time"

	"github.com/muster-cloud/muster/internal/volume/volumedir"
)

// maxHistory exceeds the number of releases to which the apps of a volume can return.
const maxHistory = 100

// ErrNoContent means that neither the server nor the volume has the content of a file.
var ErrNoContent = errors.New("the server no longer has its content: restore a backup, or run muster up")

// Node has what Apply needs from its caller.
type Node struct {
	// OpenPart opens the stored form of a part of the fill. Number 0 is the manifest. ErrNoContent: it is gone.
	OpenPart func(number int) (*os.File, error)
	// AwaitWriters returns once no instance can write to the volume, or an error if one will not stop.
	AwaitWriters func() error
	// AfterFailure says that the release of the last fill has failed, perhaps because of a text file that it added.
	AfterFailure bool
}

// fill is one run of Apply.
type fill struct {
	*volume
	node   Node
	wanted *manifest
	parts  map[int]*os.File
	staged map[string]string // the places of new entries, by path
	shared bool              // a rollback has to assume that services write
	added  []string          // by the last fill
}

// Apply brings the volume at dir to the state of a fill. If that is not safe, it changes no file, and returns the
// paths that stand against it. It opens only the parts that it needs. After an interruption, the next call continues.
// Calls for one volume must not overlap.
func Apply(ctx context.Context, dir string, node Node) (withheld []string, err error) {
	v, err := openVolume(dir)
	if err != nil {
		return nil, err
	}
	f := &fill{
		volume: v,
		node:   node,
		parts:  map[int]*os.File{},
		staged: map[string]string{},
	}
	defer f.closeFiles()
	if err := v.recoverLayout(); err != nil {
		return nil, err
	}
	list, err := f.readPart(0)
	if err != nil {
		return nil, err
	}
	if f.wanted, err = decodeManifest(list); err != nil || f.isDone() {
		return nil, err
	}
	if err := v.Mkdir(stageName, 0o700); err != nil {
		return nil, err
	}
	j, err := f.stageFill(ctx)
	if err != nil {
		return nil, errors.Join(err, v.RemoveAll(stageName))
	}
	withheld = f.last.Withheld
	return withheld, v.commit(j)
}

func (f *fill) isDone() bool {
	return f.last.isAt(f.wanted) || f.wanted.ID == "" && f.wanted.Series == f.last.Series &&
		maps.EqualFunc(f.wanted.Entries, f.last.Entries, entry.equals)
}

func (f *fill) closeFiles() {
	for _, file := range f.parts {
		_ = file.Close() // only read
	}
	_ = f.Close()
}

// stageFill prepares the new files, and turns f.last into the next record.
func (f *fill) stageFill(ctx context.Context) (j journal, err error) {
	d, err := volumedir.Read(f.Name())
	if err != nil {
		return j, err
	}
	s := &state{Record: f.last, VolumeID: d.ID} // only stageChanges depends on the live files, and surveys them itself
	f.last.Withheld = nil
	f.added, f.last.Added = f.last.Added, nil
	switch {
	case s.isBlank(), f.wanted.Replaces == s.dataName():
		j, err = f.stageWhole(ctx, !s.isBlank())
	case f.last.isOtherSeries(f.wanted):
		f.last.Withheld = []string{"."}
	default:
		j, err = f.stageChanges(ctx)
		f.last.Series = f.wanted.Series
	}
	f.last.Current = f.wanted.ID
	f.last.remember(f.wanted.ID)
	return j, err
}

func (r *record) remember(id string) {
	if id != "" && !slices.Contains(r.History, id) {
		r.History = append(r.History[max(len(r.History)-maxHistory, 0):], id)
	}
}

// stageWhole prepares a whole tree, which takes the place of the present one.
func (f *fill) stageWhole(ctx context.Context, replaces bool) (j journal, err error) {
	f.last.Entries = map[string]entry{}
	for name := range f.wanted.Entries {
		f.staged[name] = path.Join(stageName, Subpath, name)
	}
	if err := f.createEntries(ctx, f.wanted.Entries); err != nil {
		return j, err
	}
	if replaces {
		err = f.node.AwaitWriters()
	}
	f.last.remember(f.last.Series) // its manifests of version 0.3 have no ids
	f.last.Series = f.wanted.Series
	f.last.Written = nil
	for name := range f.wanted.Entries {
		f.recordEntry(name, false)
	}
	return journal{Whole: true, KeptIn: newKeptDirectory() + wholeSuffix, KeptAs: f.wanted.KeptAs}, err
}

// decide judges the volume as it is now.
func (f *fill) decide() (_ verdict, live map[string]entry, err error) {
	changes := f.last.changesOf(f.wanted)
	live = f.readLive(changes)
	if !f.last.needsSurvey(f.wanted, live) {
		return judge(&state{Record: f.last}, f.wanted, live), live, nil
	}
	s, err := f.survey()
	if f.shared {
		s.Written.add(".")
	}
	s.failed = map[string]bool{}
	for _, name := range f.added {
		s.failed[name] = f.node.AfterFailure && f.last.Entries[name].Content != directory
	}
	live = f.readLive(changes) // a survey takes a while
	return judge(s, f.wanted, live), live, err
}

// stageChanges decides twice, because services may write during the download, and while they stop.
func (f *fill) stageChanges(ctx context.Context) (j journal, err error) {
	v, live, err := f.decide()
	if err != nil || len(v.unsafe) > 0 {
		f.last.Withheld = v.unsafe
		return j, err
	}
	if err := f.createEntries(ctx, f.chooseEntries(v.safe, live)); errors.Is(err, ErrNoContent) {
		f.last.Withheld = v.safe // as after the restore of an older backup, on which the services have to start
		return j, nil
	} else if err != nil {
		return j, err
	}
	if v.exclusive {
		err := f.node.AwaitWriters()
		if f.shared = err != nil; f.shared && (ctx.Err() != nil || !f.last.isRollback(f.wanted)) {
			return j, err
		}
	}
	v, _, err = f.decide()
	for _, name := range v.safe {
		if _, known := f.staged[name]; !known {
			v.unsafe = append(v.unsafe, name)
		}
	}
	if err != nil || len(v.unsafe) > 0 {
		f.last.Withheld = v.unsafe
		return j, err
	}
	return f.recordChanges(v), f.applyModes()
}

// chooseEntries returns the entries to create. A replaced one keeps its owner, and a mode that the source has not
// changed, because images often adjust both when they start.
func (f *fill) chooseEntries(names []string, live map[string]entry) map[string]entry {
	entries := map[string]entry{}
	for n, name := range names {
		e, now := f.wanted.Entries[name], live[name]
		if e.Content == "" {
			f.staged[name] = ""
			continue
		}
		if now.Content != "" {
			e.UID, e.GID = now.UID, now.GID
			if e.Mode == f.last.Entries[name].Mode {
				e.Mode = now.Mode
			}
		}
		f.staged[name] = path.Join(stageName, strconv.Itoa(n))
		entries[name] = e
	}
	return entries
}

func (f *fill) recordChanges(v verdict) journal {
	j := journal{KeptIn: newKeptDirectory()}
	for _, name := range v.safe {
		if last := f.last.Entries[name]; last.isFile() {
			f.last.Kept[last.Content] = j.keptPath(name)
		} else if last.Content == "" {
			f.last.Added = append(f.last.Added, name)
		}
		j.Moves = append(j.Moves, move{Name: name, From: f.staged[name]})
		f.recordEntry(name, false)
	}
	for _, name := range v.present {
		if f.wanted.Entries[name].Content != directory {
			f.last.Written.add(path.Dir(name))
		}
		f.recordEntry(name, true)
	}
	return j
}

func (f *fill) recordEntry(name string, adopted bool) {
	const coarsestClock = 2 * time.Second
	e, wanted := f.wanted.Entries[name]
	if !wanted {
		delete(f.last.Entries, name)
		return
	}
	e.Extents = nil
	e.Adopted = adopted
	e.Recent = time.Since(e.Time) < coarsestClock
	f.last.Entries[name] = e
}

// applyModes applies the changes of modes and extended attributes alone, unless a service has changed the entry.
func (f *fill) applyModes() error {
	for name, e := range f.wanted.Entries {
		last := f.last.Entries[name]
		if e.Content != last.Content || e.equals(last) {
			continue
		}
		now := f.readLive(question{name: e.Size})[name]
		if now.Content == last.Content && now.Mode == last.Mode && !e.isLink() {
			if err := f.applyMode(path.Join(Subpath, name), e, last); err != nil {
				return err
			}
		}
		last.Mode = e.Mode
		last.Attributes = e.Attributes
		last.Checkout = e.Checkout
		f.last.Entries[name] = last
	}
	return nil
}
