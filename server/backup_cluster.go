package server

import (
	"context"
	"errors"
	"fmt"
	"os"
	"path/filepath"
	"slices"
	"strings"
	"time"

	"github.com/muster-cloud/muster/internal/backup/restore"

	"github.com/muster-cloud/muster/internal/backup"
	"github.com/muster-cloud/muster/internal/backup/inventory"
	"github.com/muster-cloud/muster/internal/backup/placedir"
	"github.com/muster-cloud/muster/model"
)

// The registry decides when the whole cluster is backed up, and finds these abilities by type assertions.
var (
	_ interface {
		CheckPlace(place string) error
		Write(ctx context.Context, request inventory.Request) (inventory.Receipt, error)
		Inspect(ctx context.Context, setUp bool) inventory.Setup
		Recovery() *inventory.Recovery
	} = (*backups)(nil)
	_ interface {
		RemoveIfDamaged(ctx context.Context, name, key string) (bool, error)
	} = (*backups)(nil)
	_ interface {
		LacksImage(digest string) bool
		LacksUpload(checksum string) bool
	} = (*lostFiles)(nil)
)

// CheckPlace refuses a place that conflicts with the server's flags, or that its unit keeps it from using.
func (b *backups) CheckPlace(place string) error {
	flag := b.s.repositories
	if flag != nil && place != flag.String() && place != b.s.options.VolumeBackupTo {
		return model.Errorf(model.Conflict,
			"the server's --volume-backup-to sets the destination %s: give that one, or remove the flag", flag)
	}
	if filepath.IsAbs(place) {
		return placedir.CheckUnit(filepath.Clean(place))
	}
	return nil
}

// Write backs up the server with its settings, images and files to the place of the volumes.
func (b *backups) Write(ctx context.Context, request inventory.Request) (receipt inventory.Receipt, err error) {
	place := b.s.volumeTarget.files()
	if place == nil || b.s.drill {
		return receipt, model.Errorf(model.Conflict, "the server has no destination that it may write to")
	}
	defer func() {
		b.s.volumeTarget.noteFailure(ctx, err)
		b.noteAttempt(&b.ofCluster, place.String(), err)
	}()
	if err := place.MakeDir(ctx, backup.ServerFolder); err != nil {
		return receipt, err
	}
	o := backupOrder{Request: request, series: b.seriesAt(place), extent: allBeside}
	o.settings = b.s.options.Backup.Settings
	if o.cipher, err = backup.CipherForKey(request.Key, o.series.Cluster); err != nil {
		return receipt, err
	}
	if receipt, err = b.extendSeries(ctx, o); err == nil {
		b.markMove(ctx, o.series, place.String())
	}
	return receipt, err
}

// markMove leaves a note at the former place after the first backup at another one. That place may be gone.
func (b *backups) markMove(ctx context.Context, present backup.Series, place string) {
	former := b.written
	b.written = present
	if former.Target != nil && former.Target.String() == present.Target.String() {
		return
	}
	ctx, cancel := context.WithTimeout(ctx, targetTestTime)
	defer cancel()
	var err error
	if former.Target != nil {
		err = former.SetSuccessor(ctx, place)
	}
	if err := errors.Join(err, present.SetSuccessor(ctx, "")); err != nil {
		b.s.log.Warn("a backup destination was not marked as the former or the present one", "err", err)
	}
}

func (b *backups) seriesAt(place fmt.Stringer) backup.Series {
	info := b.s.registry.ServerInfo()
	return backup.Series{
		Target:     backup.Below(place, backup.ServerFolder),
		Cluster:    info.ClusterUID,
		Epoch:      info.Epoch,
		KeepDays:   model.DefaultBackupKeepDays,
		KeepOthers: true,
	}
}

// Inspect examines the places of backups. setUp says that the server is backed up to that of the volumes.
func (b *backups) Inspect(ctx context.Context, setUp bool) inventory.Setup {
	setup := inventory.Setup{Every: b.s.options.Backup.Every, Scheduled: b.target != nil, Risks: map[string]string{}}
	places := []string{b.s.volumeTarget.Describe().Place}
	if b.target != nil {
		places = append(places, b.target.String())
	}
	for k, dir := range places {
		if !filepath.IsAbs(dir) {
			continue
		}
		if risk := placedir.Risk(dir, b.s.options.DataDir); risk != "" {
			setup.Risks[dir] = risk
		}
		if disk, err := placedir.DiskOf(dir); err == nil && k == 0 {
			setup.Room = &disk.Free
		}
	}
	if place := b.s.volumeTarget.files(); place != nil && setUp {
		ctx, cancel := context.WithTimeout(ctx, targetTestTime)
		defer cancel()
		setup.OthersSize, _ = b.seriesAt(place).OthersSize(ctx) // the next backup reports a fault of the place
		all, _ := backup.List(ctx, b.seriesAt(place).Target, "")
		setup.OtherCluster = slices.ContainsFunc(all, func(s backup.Stored) bool { return s.Cluster() != b.s.cluster })
		setup.Writers = otherWriters(all, b.seriesAt(place))
	}
	return setup
}

// otherWriters returns the time of the newest backup of each other epoch of a cluster. all is sorted newest first.
func otherWriters(all []backup.Stored, own backup.Series) map[string]time.Time {
	newest := map[string]time.Time{}
	for _, s := range slices.Backward(all) {
		if s.Cluster() == own.Cluster && s.Epoch != own.Epoch {
			newest[s.Epoch] = s.At
		}
	}
	return newest
}

// RemoveIfDamaged reads a file of this server's backups, by its path at the place. It deletes a damaged one, so that
// the next backup writes it again, and reports that. Calls must not overlap.
func (b *backups) RemoveIfDamaged(ctx context.Context, name, key string) (bool, error) {
	place := b.s.volumeTarget.files()
	if place == nil || b.s.drill {
		return false, nil
	}
	if b.checker.Key != key {
		cipher, err := backup.CipherForKey(key, b.s.cluster)
		if err != nil {
			return false, err
		}
		b.checker = restore.Checker{Key: key, Passphrase: cipher.Passphrase}
	}
	b.checker.Series = b.seriesAt(place)
	isDamaged, err := b.checker.IsDamaged(ctx, strings.TrimPrefix(name, backup.ServerFolder+"/"))
	if err != nil || !isDamaged {
		return false, err
	}
	b.s.log.Warn("a file of the server's backups was damaged, and is deleted", "place", place.String(), "file", name)
	return true, place.Delete(ctx, name)
}

// Recovery returns the order with which the data directory was recovered, or nil.
func (b *backups) Recovery() *inventory.Recovery { return b.recovery }

// recoveryLacksKey reports whether a recovery runs without a valid ADMIN key in a file, which its agent needs to join.
func (t *term) recoveryLacksKey(ctx context.Context, path string) bool {
	if t.backups.recovery == nil {
		return false
	}
	status, err := t.registry.BackupStatus(ctx)
	key, _ := os.ReadFile(path)
	return err == nil && status.Recovery.Phase != model.RecoveryDone && !t.registry.Opens(string(key))
}

// LacksImage reports whether a file of an image is missing on this server's disk now.
func (l *lostFiles) LacksImage(digest string) bool { return l.lacks(imagesDir, digest) }

// LacksUpload is LacksImage for an upload or a mounted file.
func (l *lostFiles) LacksUpload(checksum string) bool { return l.lacks(uploadsDir, checksum) }

func (l *lostFiles) lacks(folder, object string) bool {
	for _, f := range l.folders {
		if f.Name() == folder {
			return len(f.Incomplete([]string{object})) > 0
		}
	}
	return false
}
