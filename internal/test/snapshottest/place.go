// Package snapshottest stores the backups of volumes in memory, for agents that run under virtual time.
//
// It keeps the regular files at the top of a volume, and reads one after the other with a delay, so that a writer which
// is not paused tears a snapshot. It does NOT encrypt, deduplicate, or keep owners and modes.
package snapshottest

import (
	"context"
	"fmt"
	"maps"
	"os"
	"path/filepath"
	"slices"
	"sync"
	"time"

	"github.com/muster-cloud/muster/internal/backup/snapshot"
	"github.com/muster-cloud/muster/internal/sys/delay"
	"github.com/muster-cloud/muster/model"
)

// FileTime is the time that the backup or the restore of one file takes.
const FileTime = 1100 * time.Millisecond

// Access is the kind of a request to a repository.
type Access int

// The kinds of requests.
const (
	Read Access = iota
	Write
	Create
)

// Gate stands for the way to the place. It is called before each request, and may delay or refuse it.
type Gate func(ctx context.Context, volume string, access Access) error

// Snapshot is a stored snapshot.
type Snapshot struct {
	snapshot.Source
	ID    string
	Files map[string]string // by name
}

// Place has a repository for each volume. The zero value is empty. Its methods are safe for concurrent use.
type Place struct {
	mu           sync.Mutex
	repositories map[string][]*Snapshot // oldest first
	made         []*Snapshot
	unreadable   string // the id of a snapshot
}

// Made returns all snapshots that were ever made, oldest first. They must not be modified.
func (p *Place) Made() []*Snapshot {
	p.mu.Lock()
	defer p.mu.Unlock()
	return slices.Clone(p.made)
}

// Find returns a snapshot that is still stored, or nil.
func (p *Place) Find(volume, id string) *Snapshot {
	p.mu.Lock()
	defer p.mu.Unlock()
	for _, s := range p.repositories[volume] {
		if s.ID == id {
			return s
		}
	}
	return nil
}

// SetUnreadable hides one snapshot from all sessions, the way restic omits a damaged snapshot. Each call replaces the
// previous choice; an empty id hides nothing.
func (p *Place) SetUnreadable(id string) {
	p.mu.Lock()
	defer p.mu.Unlock()
	p.unreadable = id
}

// Open starts a session whose requests pass a gate.
func (p *Place) Open(gate Gate) snapshot.Session { return &session{place: p, gate: gate} }

func (p *Place) list(volume string) (all []*Snapshot, exists bool) {
	p.mu.Lock()
	defer p.mu.Unlock()
	all, exists = p.repositories[volume]
	return slices.DeleteFunc(slices.Clone(all), func(s *Snapshot) bool { return s.ID == p.unreadable }), exists
}

func (p *Place) create(volume string) {
	p.mu.Lock()
	defer p.mu.Unlock()
	if p.repositories == nil {
		p.repositories = map[string][]*Snapshot{}
	}
	if _, exists := p.repositories[volume]; !exists {
		p.repositories[volume] = nil
	}
}

func (p *Place) add(s *Snapshot) {
	p.mu.Lock()
	defer p.mu.Unlock()
	s.ID = fmt.Sprintf("%08x", len(p.made)+1)
	p.made = append(p.made, s)
	p.repositories[s.Volume] = append(p.repositories[s.Volume], s)
}

func (p *Place) remove(volume string, ids []string) {
	p.mu.Lock()
	defer p.mu.Unlock()
	isNamed := func(s *Snapshot) bool { return slices.Contains(ids, s.ID) }
	p.repositories[volume] = slices.DeleteFunc(p.repositories[volume], isNamed)
}

type session struct {
	place *Place
	gate  Gate
	made  []string // ids
}

func (s *session) Prepare(ctx context.Context, volume string) error {
	if _, exists := s.place.list(volume); exists {
		return s.gate(ctx, volume, Read)
	}
	if err := s.gate(ctx, volume, Create); err != nil {
		return err
	}
	s.place.create(volume)
	return nil
}

func (s *session) Snapshots(ctx context.Context, volume string, _ time.Time) (snapshot.List, error) {
	l := snapshot.List{With: map[string][]string{}}
	if err := s.gate(ctx, volume, Read); err != nil {
		return l, err
	}
	all, exists := s.place.list(volume)
	if !exists {
		return l, snapshot.ErrNoRepository
	}
	for _, one := range slices.Backward(all) {
		if one.Draft {
			l.Drafts = append(l.Drafts, one.ID)
			continue
		}
		l.Backups = append(l.Backups, model.VolumeBackup{
			ID:         one.ID,
			At:         one.At,
			VolumeID:   one.VolumeID,
			Provenance: one.Provenance,
		})
		l.With[one.ID] = one.With
	}
	return l, nil
}

// DeleteDamaged finds nothing, because memory does not rot.
func (s *session) DeleteDamaged(context.Context, string, snapshot.List) ([]string, error) {
	return nil, nil
}

func (s *session) Backup(ctx context.Context, from snapshot.Source) (model.VolumeBackup, error) {
	from.At = from.At.UTC().Truncate(time.Second)
	files, err := readFiles(ctx, filepath.Join(from.Dir, from.Volume))
	if err != nil {
		return model.VolumeBackup{}, err
	}
	if err := s.gate(ctx, from.Volume, Write); err != nil {
		return model.VolumeBackup{}, err
	}
	made := &Snapshot{Source: from, Files: files}
	s.place.add(made)
	s.made = append(s.made, made.ID)
	return model.VolumeBackup{ID: made.ID, At: from.At, Size: made.size()}, nil
}

func readFiles(ctx context.Context, dir string) (map[string]string, error) {
	entries, err := os.ReadDir(dir)
	if err != nil {
		return nil, err
	}
	files := map[string]string{}
	for _, entry := range entries {
		if !entry.Type().IsRegular() {
			continue
		}
		content, err := os.ReadFile(filepath.Join(dir, entry.Name()))
		if err != nil {
			return nil, err
		}
		files[entry.Name()] = string(content)
		if !delay.Sleep(ctx, FileTime) {
			return nil, context.Cause(ctx)
		}
	}
	return files, nil
}

func (s *Snapshot) size() (bytes int64) {
	for _, content := range s.Files {
		bytes += int64(len(content))
	}
	return bytes
}

func (s *session) fetch(ctx context.Context, volume, id string) (*Snapshot, error) {
	if err := s.gate(ctx, volume, Read); err != nil {
		return nil, err
	}
	found := s.place.Find(volume, id)
	if readable, _ := s.place.list(volume); !slices.Contains(readable, found) {
		return nil, fmt.Errorf("backup %s of %s cannot be restored: it does not exist", id, volume)
	}
	return found, nil
}

func (s *session) Restore(ctx context.Context, volume, id, target string) (int64, error) {
	found, err := s.fetch(ctx, volume, id)
	if err != nil {
		return 0, err
	}
	dir := filepath.Join(target, volume)
	if err := os.MkdirAll(dir, 0o700); err != nil {
		return 0, err
	}
	for _, name := range slices.Sorted(maps.Keys(found.Files)) {
		if !delay.Sleep(ctx, FileTime) {
			return 0, context.Cause(ctx)
		}
		if err := os.WriteFile(filepath.Join(dir, name), []byte(found.Files[name]), 0o600); err != nil {
			return 0, err
		}
	}
	return found.size(), nil
}

func (s *session) Read(ctx context.Context, volume, id string) error {
	_, err := s.fetch(ctx, volume, id)
	return err
}

func (s *session) Undo(ctx context.Context, volume string) error {
	return s.Forget(ctx, volume, s.made)
}

func (s *session) Forget(ctx context.Context, volume string, ids []string) error {
	if len(ids) == 0 {
		return nil
	}
	if err := s.gate(ctx, volume, Write); err != nil {
		return err
	}
	s.place.remove(volume, ids)
	return nil
}

func (s *session) Close() {}
