package restic

import (
	"bytes"
	"cmp"
	"context"
	"crypto/sha256"
	"fmt"
	"net/http"
	"slices"
	"strconv"
	"strings"
	"time"

	"github.com/muster-cloud/muster/internal/backup/snapshot"
	"github.com/muster-cloud/muster/model"
)

// List has the snapshots of a volume.
type List = snapshot.List

// Snapshots lists the snapshots of a volume. now is the server's time. ErrNoRepository: the volume has none.
func (s *Session) Snapshots(ctx context.Context, volume string, now time.Time) (l List, err error) {
	if config, err := s.ask(ctx, http.MethodGet, volume, "config"); config == nil {
		return l, cmp.Or(err, ErrNoRepository)
	}
	var out bytes.Buffer
	args := []string{"snapshots", "--json", "--no-lock"}
	if err := s.run(ctx, run{volume: volume, args: args, out: &out}); err != nil {
		return l, err
	}
	var all []struct {
		ID   string
		Time time.Time
		Tags []string
	}
	if err := decodeResult(out.Bytes(), &all); err != nil {
		return l, fmt.Errorf("read restic's list of snapshots: %w", err)
	}
	l.With = map[string][]string{}
	for _, one := range all {
		id := one.ID[:min(len(one.ID), idDigits)]
		for _, tag := range one.Tags {
			if other, ok := strings.CutPrefix(tag, tagWith); ok {
				l.With[id] = append(l.With[id], other)
			} else if tag == tagBackup {
				l.Backups = append(l.Backups, describeBackup(id, one.Time, one.Tags))
			} else if tag == tagDraft {
				l.Drafts = append(l.Drafts, id)
			}
		}
	}
	NewestFirst(l.Backups, now)
	return l, nil
}

func describeBackup(id string, at time.Time, tags []string) model.VolumeBackup {
	const longestFill = 64
	b := model.VolumeBackup{ID: id, At: at.UTC(), Unpaused: slices.Contains(tags, tagUnpaused)}
	for _, tag := range tags {
		if id, ok := strings.CutPrefix(tag, tagVolume); ok && model.IsVolumeID(id) {
			b.VolumeID = id
		}
		if text, ok := strings.CutPrefix(tag, tagVersion); ok {
			number, _ := strconv.ParseUint(text, 10, 31) // 0: unknown
			b.ProjectVersion = int(number)
		}
		if fill, ok := strings.CutPrefix(tag, tagFill); ok && len(fill) <= longestFill {
			b.Fill = fill
		}
		if text, ok := strings.CutPrefix(tag, tagProvenance); ok && len(text) <= model.MaxProvenanceBytes {
			b.Provenance = text
		}
	}
	return b
}

// NewestFirst sorts backups. Backups from the future come last: the clock has been set back since they were made.
func NewestFirst(backups []model.VolumeBackup, now time.Time) {
	future := func(b model.VolumeBackup) bool { return b.At.After(now.Add(time.Minute)) }
	slices.SortStableFunc(backups, func(a, b model.VolumeBackup) int {
		switch {
		case future(a) == future(b):
			return b.At.Compare(a.At)
		case future(a):
			return 1
		}
		return -1
	})
}

// Newest returns the position of a volume's newest backup whose job has also backed up the other volumes in lists, or
// -1. A job that is interrupted leaves backups of only some volumes, which do not match those of the others.
func Newest(lists map[string]List, volume string) int {
	return slices.IndexFunc(lists[volume].Backups, func(b model.VolumeBackup) bool {
		return !slices.ContainsFunc(lists[volume].With[b.ID], func(other string) bool {
			backups := lists[other].Backups
			return len(backups) > 0 && backups[0].At.Before(b.At)
		})
	})
}

// Retain divides backups, which are sorted newest first. It keeps the newest ones, the last one of each of the newest
// days in UTC that have one, and those with the ids in always.
func Retain(
	backups []model.VolumeBackup, newest, days int, always []string,
) (kept []model.VolumeBackup, expired []string) {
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

// DeleteDamaged deletes the snapshots of a volume that l lacks and whose files do not have their checksum, and returns
// their ids. Nothing can be restored from them, and restic deletes no data while they exist.
func (s *Session) DeleteDamaged(ctx context.Context, volume string, l List) (ids []string, err error) {
	files, err := s.names(ctx, volume, "snapshots")
	for _, f := range files {
		id := f.Name[:min(len(f.Name), idDigits)]
		if slices.ContainsFunc(l.Backups, func(b model.VolumeBackup) bool { return b.ID == id }) {
			continue
		}
		content, err := s.ask(ctx, http.MethodGet, volume, "snapshots", f.Name)
		if content != nil && err == nil && fmt.Sprintf("%x", sha256.Sum256(content)) != f.Name {
			_, err = s.ask(ctx, http.MethodDelete, volume, "snapshots", f.Name)
			ids = append(ids, id)
		}
		if err != nil {
			return ids, err
		}
	}
	return ids, err
}
