package server

import (
	"context"
	"maps"
	"path/filepath"
	"strings"
	"time"

	"github.com/muster-cloud/muster/internal/backup"
	"github.com/muster-cloud/muster/model"
	"github.com/muster-cloud/muster/server/internal/backups"
	"github.com/muster-cloud/muster/server/internal/datadir"
	"github.com/muster-cloud/muster/server/internal/ha/sharedtargets"
	"github.com/muster-cloud/muster/server/store/restore"
)

// BackupOptions are the settings of scheduled backups. The zero value disables them.
type BackupOptions struct {
	To     string        // a directory or s3://BUCKET/PREFIX?endpoint=URL&region=NAME; default: none
	Every  time.Duration // interval; default: 6 h
	Keep   int           // number of retained backups; default: 28
	Images bool          // include the archives of images; default: false
	// EncryptTo has public keys of age, separated by commas; default: the cluster's backup key encrypts the backups.
	EncryptTo string
	// Plain writes backups without encryption; default: false.
	Plain bool
	// SkipImages omits the built and imported images in use; default: without Images, they are stored beside the
	// backups, once each.
	SkipImages bool
	// Settings has lines of MUSTER_NAME=VALUE, which `muster backup recover` gives the next server; default: none.
	Settings string
}

func (o BackupOptions) extent() backups.Extent {
	switch {
	case o.Images:
		return backups.ImagesInside
	case o.SkipImages:
		return backups.NoImages
	}
	return backups.OwnImagesBeside
}

func (o BackupOptions) recipients() (backup.Recipients, error) {
	if o.Plain && o.EncryptTo != "" {
		return nil, model.InvalidField("backup-plain", "it cannot be combined with --backup-encrypt-to; give only one")
	}
	all, err := backup.ParseRecipients(o.EncryptTo)
	if err != nil {
		return nil, model.InvalidField("backup-encrypt-to", "%v", err)
	}
	return all, nil
}

// checkNewDestinations checks the destinations in the flags of a server's first start. A server that has run before
// keeps starting with the destinations that it has.
func checkNewDestinations(o Options) error {
	if restore.HasDatabase(o.DataDir) {
		return nil
	}
	for flag, place := range map[string]string{"backup-to": o.Backup.To, "volume-backup-to": o.VolumeBackupTo} {
		if !strings.Contains(place, "://") {
			continue
		}
		target, err := backup.OpenTarget(place)
		if err == nil {
			err = backup.CheckNew(target)
		}
		if err != nil {
			return model.InvalidField(flag, "%v", err)
		}
	}
	return nil
}

func (s *Server) openRepositories() (err error) {
	if to := s.options.VolumeBackupTo; to != "" {
		if s.repositories, err = backup.OpenRepositories(to); err != nil {
			return model.InvalidField("volume-backup-to", "%v", err)
		}
	}
	return nil
}

// openBackups prepares the backups of the server and the destination of volume backups.
func (t *leaderTerm) openBackups(ctx context.Context) (err error) {
	o := t.options
	t.backups, err = backups.Open(ctx, backups.Options{
		Streams:      t.files.Streams,
		Store:        t.store,
		Images:       t.storage.Images,
		DataDir:      o.DataDir,
		AdminKeyFile: AdminKeyFile(o.DataDir),
		Version:      o.Version,
		IsDrill:      t.drill,
		To:           o.Backup.To,
		Every:        o.Backup.Every,
		Keep:         o.Backup.Keep,
		Extent:       o.Backup.extent(),
		EncryptTo:    o.Backup.EncryptTo,
		Plain:        o.Backup.Plain,
		Settings:     o.Backup.Settings,
		VolumesTo:    o.VolumeBackupTo,
		Repositories: t.repositories,
	})
	return err
}

// adoptBackups hands over the backups that root has written, if the data belongs to another user.
func (s *Server) adoptBackups() error {
	t := s.current.Load()
	if t == nil || s.drill {
		return nil
	}
	return datadir.AdoptBackups(s.options.DataDir, t.backups.Destination.Describe().Place)
}

// backupTargets returns the places of backups that are set, by flag.
func (o Options) backupTargets() map[string]string {
	places := map[string]string{"backup-to": o.Backup.To, "volume-backup-to": o.VolumeBackupTo}
	maps.DeleteFunc(places, func(_, place string) bool { return place == "" })
	return places
}

// newTargetTester returns the part that tests whether all servers share the backup destinations.
func (t *leaderTerm) newTargetTester() *sharedtargets.Tester {
	return &sharedtargets.Tester{
		Membership:      t.membership,
		Cluster:         t.cluster,
		IsDrill:         t.drill,
		Places:          t.options.backupTargets(),
		RetryAfter:      t.filesEvery() / 3,
		VolumeDirectory: t.storedVolumeDirectory,
		Report:          t.members.SetBackupProblems,
	}
}

// storedVolumeDirectory returns the directory that was set through the API in place of --volume-backup-to, or "". The
// URL of a bucket names the same place on every server.
func (t *leaderTerm) storedVolumeDirectory() string {
	if to := t.backups.Destination.Describe(); !to.ByFlag && filepath.IsAbs(to.Place) {
		return to.Place
	}
	return ""
}
