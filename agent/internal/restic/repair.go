package restic

import (
	"cmp"
	"context"
	"crypto/sha256"
	"encoding/json"
	"fmt"
	"io"
	"maps"
	"net/http"

	"github.com/muster-cloud/muster/internal/backup/snapshot"
	"github.com/muster-cloud/muster/model"
)

// Folders of a repository that restic ignores. Their files are named by their checksum, as its own are.
const (
	spareFolder   = "spare"   // copies of the key and of config, without which nothing can be read
	damagedFolder = "damaged" // what a repair has taken out. Most of it may still be readable
)

var _ snapshot.Repairer = (*Session)(nil)

func checksumOf(content []byte) string { return fmt.Sprintf("%x", sha256.Sum256(content)) }

// beginAnew returns the advice for a repository that cannot be opened.
func beginAnew(volume string) string {
	return "to begin a new repository, rename its directory at the destination, and run muster volume list-backups " +
		volume + " --scan"
}

// Repair examines the repository of a volume, and takes damaged files out of it. It reports whether data may be
// missing afterwards.
func (s *Session) Repair(ctx context.Context, volume, depth string) (lacksData bool, err error) {
	s.cache.discard(volume) // it would hide damage
	check := run{volume: volume, args: []string{"check", "--no-lock", "--with-cache", "--quiet"}}
	if depth == model.ExamineIndex {
		if err := s.run(ctx, check); err == nil {
			return false, s.keepSpares(ctx, volume)
		} else if !isVerdict(err) {
			return false, err
		}
	}
	if err := s.repairKeys(ctx, volume); err != nil {
		return false, err
	}
	s.pruned[volume] = true // the new indexes are not only about this session's data
	for _, kind := range []string{"index", "data"} {
		if err := s.setDamagedAside(ctx, volume, kind); err != nil {
			return false, err
		}
	}
	if err := s.run(ctx, check); !isVerdict(err) {
		return false, err
	}
	return true, s.runUnlocked(ctx, volume, "rebuild-index", "--quiet")
}

// repairKeys returns an error unless restic can open the repository afterwards.
func (s *Session) repairKeys(ctx context.Context, volume string) error {
	if err := s.restoreSpares(ctx, volume); err != nil {
		return err
	}
	err := s.run(ctx, run{volume: volume, args: []string{"cat", "--no-lock", "config"}, out: io.Discard})
	if isVerdict(err) {
		return fmt.Errorf("%w; if the repository is damaged: %s", err, beginAnew(volume))
	} else if err != nil {
		return err
	}
	return s.keepSpares(ctx, volume)
}

// readChecked returns a file, and whether it has the checksum in its name. It reads a second time before it says no.
func (s *Session) readChecked(ctx context.Context, volume, kind, name string) (content []byte, intact bool, err error) {
	for range 2 {
		content, err = s.ask(ctx, http.MethodGet, volume, kind, name)
		if err != nil || checksumOf(content) == name {
			return content, err == nil, err
		}
	}
	return content, false, nil
}

func (s *Session) setDamagedAside(ctx context.Context, volume, kind string) error {
	files, err := s.names(ctx, volume, kind)
	if err != nil {
		return err
	}
	for _, f := range files {
		content, intact, err := s.readChecked(ctx, volume, kind, f.Name)
		if err != nil {
			return err
		}
		if intact {
			continue
		}
		if _, err := s.askWith(ctx, http.MethodPost, content, volume, damagedFolder, checksumOf(content)); err != nil {
			return err
		}
		if _, err := s.ask(ctx, http.MethodDelete, volume, kind, f.Name); err != nil {
			return err
		}
	}
	return nil
}

// keepSpares makes the spares equal to config and the intact keys. Call it only after restic has opened the repository.
func (s *Session) keepSpares(ctx context.Context, volume string) error {
	config, err := s.ask(ctx, http.MethodGet, volume, "config")
	if config == nil {
		return cmp.Or(err, ErrNoRepository)
	}
	lacking := map[string][]byte{checksumOf(config): config}
	keys, err := s.readIntact(ctx, volume, "keys")
	if err != nil {
		return err
	}
	maps.Copy(lacking, keys)
	spares, err := s.readIntact(ctx, volume, spareFolder)
	if err != nil {
		return err
	}
	for name := range spares {
		if _, isWanted := lacking[name]; isWanted {
			delete(lacking, name)
		} else if _, err := s.ask(ctx, http.MethodDelete, volume, spareFolder, name); err != nil {
			return err
		}
	}
	for name, content := range lacking {
		if _, err := s.askWith(ctx, http.MethodPost, content, volume, spareFolder, name); err != nil {
			return err
		}
	}
	return nil
}

// readIntact returns the intact files of a kind, by name.
func (s *Session) readIntact(ctx context.Context, volume, kind string) (map[string][]byte, error) {
	files, err := s.names(ctx, volume, kind)
	if err != nil {
		return nil, err
	}
	found := map[string][]byte{}
	for _, f := range files {
		content, intact, err := s.readChecked(ctx, volume, kind, f.Name)
		if err != nil {
			return nil, err
		}
		if intact {
			found[f.Name] = content
		}
	}
	return found, nil
}

// restoreSpares writes config from its spare if they differ, and the keys if none is intact. Otherwise a key that a
// person has removed would return.
func (s *Session) restoreSpares(ctx context.Context, volume string) error {
	spares, err := s.readIntact(ctx, volume, spareFolder)
	if err != nil || len(spares) == 0 {
		return err
	}
	keys, err := s.readIntact(ctx, volume, "keys")
	if err != nil {
		return err
	}
	config, err := s.ask(ctx, http.MethodGet, volume, "config")
	if err != nil {
		return err
	}
	for name, content := range spares {
		switch isKey := json.Valid(content); { // config is encrypted
		case isKey && len(keys) == 0:
			_, err = s.askWith(ctx, http.MethodPost, content, volume, "keys", name)
		case !isKey && checksumOf(config) != name:
			_, err = s.askWith(ctx, http.MethodPost, content, volume, "config")
		}
		if err != nil {
			return err
		}
	}
	return nil
}

// IsComplete reports whether the index of the repository has all data of a snapshot.
func (s *Session) IsComplete(ctx context.Context, volume, id string) (bool, error) {
	err := s.run(ctx, run{volume: volume, args: []string{"stats", "--no-lock", "--quiet", "--mode", "raw-data", id}})
	if isVerdict(err) {
		return false, nil
	}
	return err == nil, err
}

// Drop deletes snapshots, and leaves their data. restic refuses to delete data while a snapshot is incomplete.
func (s *Session) Drop(ctx context.Context, volume string, ids []string) error {
	if len(ids) == 0 {
		return nil
	}
	return s.runUnlocked(ctx, volume, append([]string{"forget", "--quiet"}, ids...)...)
}
