package restic

import (
	"bytes"
	"context"
	"encoding/json"
	"errors"
	"fmt"
	"net/http"
	"os"
	"path/filepath"
	"slices"
	"time"

	"golang.org/x/sys/unix"

	"github.com/muster-cloud/muster"
)

// The tags of snapshots. Snapshots without one of them were made by hand, and are left alone.
const (
	tagBackup = "muster"
	tagDraft  = "muster-draft"
)

const idDigits = 8

// Prepare creates the repository of a volume unless it exists, and deletes the locks of interrupted jobs.
func (s *Session) Prepare(ctx context.Context, volume string) error {
	config, err := s.ask(ctx, http.MethodGet, volume, "config")
	if err != nil {
		return err
	}
	if config == nil {
		// An interrupted init leaves a key, with which restic refuses the next one.
		if snapshots, err := s.names(ctx, volume, "snapshots"); err != nil || len(snapshots) > 0 {
			return errors.Join(err, fmt.Errorf("the repository of %s has lost its file config", volume))
		}
		if err := s.clear(ctx, volume, "keys"); err != nil {
			return err
		}
		return s.run(ctx, run{volume: volume, args: []string{"init"}})
	}
	return s.clear(ctx, volume, "locks")
}

// names returns the files of a kind in a repository.
func (s *Session) names(ctx context.Context, volume, kind string) (files []struct{ Name string }, err error) {
	list, err := s.ask(ctx, http.MethodGet, volume, kind, "")
	if err == nil && list != nil {
		err = json.Unmarshal(list, &files)
	}
	return files, err
}

// clear deletes the files of a kind in a repository.
func (s *Session) clear(ctx context.Context, volume, kind string) error {
	files, err := s.names(ctx, volume, kind)
	for _, f := range files {
		if _, err := s.ask(ctx, http.MethodDelete, volume, kind, f.Name); err != nil {
			return err
		}
	}
	return err
}

// Snapshots returns the backups of a volume, newest first, and the ids of its drafts. Without a repository, there are
// none.
func (s *Session) Snapshots(
	ctx context.Context, volume string,
) (backups []muster.VolumeBackup, drafts []string, err error) {
	if config, err := s.ask(ctx, http.MethodGet, volume, "config"); config == nil {
		return nil, nil, err
	}
	var out bytes.Buffer
	args := []string{"snapshots", "--json", "--no-lock"}
	if err := s.run(ctx, run{volume: volume, args: args, out: &out}); err != nil {
		return nil, nil, err
	}
	var all []struct {
		ID   string
		Time time.Time
		Tags []string
	}
	if err := json.Unmarshal(out.Bytes(), &all); err != nil {
		return nil, nil, fmt.Errorf("read restic's list of snapshots: %w", err)
	}
	for _, one := range all {
		if id := one.ID[:min(len(one.ID), idDigits)]; slices.Contains(one.Tags, tagBackup) {
			backups = append(backups, muster.VolumeBackup{ID: id, At: one.Time.UTC()})
		} else if slices.Contains(one.Tags, tagDraft) {
			drafts = append(drafts, id)
		}
	}
	slices.SortStableFunc(backups, func(a, b muster.VolumeBackup) int { return b.At.Compare(a.At) })
	return backups, drafts, nil
}

// Source describes a snapshot to make.
type Source struct {
	Dir    string // of the volumes
	Volume string
	At     time.Time
	Draft  bool   // it is never restored, and only makes the next snapshot fast
	Parent string // id of a snapshot whose unchanged files are not read again; empty: the newest
}

// Backup makes a snapshot of a volume.
func (s *Session) Backup(ctx context.Context, from Source) (b muster.VolumeBackup, err error) {
	b.At = from.At.UTC().Truncate(time.Second)
	tag := tagBackup
	if from.Draft {
		tag = tagDraft
	}
	args := []string{"backup", "--json", "--host", "muster", "--tag", tag, "--time", b.At.Format(time.DateTime)}
	if from.Parent != "" {
		args = append(args, "--parent", from.Parent)
	}
	out := &lines{each: func(line string) {
		var summary struct {
			ID   string `json:"snapshot_id"`
			Size int64  `json:"total_bytes_processed"`
		}
		if json.Unmarshal([]byte(line), &summary) == nil && len(summary.ID) >= idDigits {
			b.ID, b.Size = summary.ID[:idDigits], summary.Size
		}
	}}
	err = s.run(ctx, run{volume: from.Volume, args: append(args, "--", from.Volume), dir: from.Dir, out: out})
	if err != nil && b.ID != "" { // it lacks files
		err = errors.Join(err, s.Forget(ctx, from.Volume, []string{b.ID}))
	} else if err == nil && b.ID == "" {
		err = errors.New("restic has not named the snapshot that it made")
	}
	return b, err
}

// Forget deletes snapshots, and the data that only they needed.
func (s *Session) Forget(ctx context.Context, volume string, ids []string) error {
	if err := s.clear(ctx, volume, "locks"); err != nil {
		return err
	}
	return s.run(ctx, run{volume: volume, args: append([]string{"forget", "--prune", "--quiet"}, ids...)})
}

// spareRoom is the space that a restore leaves free on the disk, in bytes.
const spareRoom = 256 << 20

// Restore writes a snapshot durably to target/VOLUME, and returns the size of its files. restic verifies all data that
// it reads.
func (s *Session) Restore(ctx context.Context, volume, id, target string) (size int64, err error) {
	var out bytes.Buffer
	args := []string{"stats", "--json", "--no-lock", "--mode", "restore-size", id}
	if err := s.run(ctx, run{volume: volume, args: args, out: &out}); err != nil {
		return 0, err
	}
	var stats struct {
		Size int64 `json:"total_size"`
	}
	if err := json.Unmarshal(out.Bytes(), &stats); err != nil {
		return 0, fmt.Errorf("read the size of backup %s: %w", id, err)
	}
	var disk unix.Statfs_t
	if err := errors.Join(unix.Statfs(filepath.Dir(target), &disk), os.Mkdir(target, 0o700)); err != nil {
		return stats.Size, err
	}
	if free := int64(disk.Bavail) * disk.Bsize; free < stats.Size+spareRoom {
		return stats.Size, fmt.Errorf("the node has %d MiB free, but backup %s of %s needs %d MiB and %d to spare",
			free>>20, id, volume, stats.Size>>20+1, spareRoom>>20)
	}
	args = []string{"restore", "--no-lock", "--target", target, id}
	if err := s.run(ctx, run{volume: volume, args: args}); err != nil {
		return stats.Size, fmt.Errorf("backup %s of %s cannot be restored: %w", id, volume, err)
	}
	return stats.Size, syncFS(target)
}

// Retain divides backups, which are sorted newest first. It keeps the newest ones, the last one of each of the newest
// days in UTC that have one, and those with the ids in always.
func Retain(
	backups []muster.VolumeBackup, newest, days int, always []string,
) (kept []muster.VolumeBackup, expired []string) {
	day := ""
	for k, b := range backups {
		lastOfDay := b.At.UTC().Format(time.DateOnly) != day
		if day = b.At.UTC().Format(time.DateOnly); lastOfDay {
			days--
		}
		if k < newest || lastOfDay && days >= 0 || slices.Contains(always, b.ID) {
			kept = append(kept, b)
		} else {
			expired = append(expired, b.ID)
		}
	}
	return kept, expired
}
