package server

import (
	"context"
	"encoding/json"
	"errors"
	"io/fs"
	"os"
	"path/filepath"
	"strings"
	"sync/atomic"
	"time"

	"github.com/muster-cloud/muster/internal/backup"
	"github.com/muster-cloud/muster/internal/backup/place"
	"github.com/muster-cloud/muster/model"
)

const (
	targetTestTime = 8 * time.Second
	maxTargetText  = 1024 // bytes
	// ownBackupsDir is the one folder of the data directory that may have the backups of volumes.
	ownBackupsDir = "volume-backups"
)

// volumeTarget is the place for the backups of volumes: that of --volume-backup-to, or else the one in the database.
type volumeTarget struct {
	server  *Server
	current atomic.Pointer[openedTarget]
}

type openedTarget struct {
	model.VolumeBackupTarget
	files backup.Repositories // nil: none
	lines *place.Place        // of files
}

// load opens the place at the beginning of a term.
func (v *volumeTarget) load(ctx context.Context, s *Server) error {
	v.server = s
	if files := s.repositories; files != nil {
		described := model.VolumeBackupTarget{Place: files.String(), ByFlag: true}
		v.current.Store(&openedTarget{described, files, place.New(files.(backup.Tree))})
		return nil
	}
	v.current.Store(&openedTarget{})
	stored, err := s.store.VolumeBackupTarget(ctx)
	if err != nil || stored == "" {
		return err
	}
	var in model.SetVolumeBackupTargetInput
	var opened *openedTarget
	if err = json.Unmarshal([]byte(stored), &in); err == nil {
		opened, err = openVolumeTarget(in)
	}
	if err != nil { // only a server that runs can be given another place
		s.log.Error("the destination of volume backups cannot be used: set it again", "error", err)
		return nil
	}
	v.current.Store(opened)
	return nil
}

func openVolumeTarget(in model.SetVolumeBackupTargetInput) (opened *openedTarget, err error) {
	opened = &openedTarget{}
	opened.Place = in.Place
	opened.HasCredentials = in.AccessKeyID != "" || in.SecretAccessKey != ""
	switch {
	case opened.HasCredentials:
		opened.files, err = backup.OpenBucket(in.Place, backup.Keys{ID: in.AccessKeyID, Secret: in.SecretAccessKey})
	case in.Place != "":
		opened.files, err = backup.OpenRepositories(in.Place)
	}
	if opened.files != nil {
		opened.lines = place.New(opened.files.(backup.Tree))
	}
	return opened, err
}

var _ place.Holder = (*volumeTarget)(nil)

func (v *volumeTarget) Place() *place.Place { return v.current.Load().lines }

func (v *volumeTarget) files() backup.Repositories { return v.current.Load().files }

// noteFailure records an error if it is a fault of the place.
func (v *volumeTarget) noteFailure(ctx context.Context, err error) {
	if backup.IsFault(err) && ctx.Err() == nil {
		v.Place().NoteFault(err, time.Now())
	}
}

func (v *volumeTarget) Describe() model.VolumeBackupTarget {
	return v.current.Load().VolumeBackupTarget
}

func (v *volumeTarget) Test(ctx context.Context, in model.SetVolumeBackupTargetInput) error {
	if v.Describe().ByFlag && in.Place != "" {
		return model.Errorf(model.Conflict,
			"the server's --volume-backup-to sets the destination: change or remove the flag")
	}
	if all := in.Place + in.AccessKeyID + in.SecretAccessKey; model.Printable(all, maxTargetText) != all {
		return model.InvalidField("place", "with its credentials, it is not one line of up to %d bytes", maxTargetText)
	}
	opened, err := openVolumeTarget(in)
	if err != nil || opened.files == nil {
		return err
	}
	if !strings.Contains(in.Place, "://") {
		if err := v.createDirectory(in.Place); err != nil {
			return err
		}
	}
	ctx, cancel := context.WithTimeout(ctx, targetTestTime)
	defer cancel()
	if err := backup.Probe(ctx, opened.files); err != nil {
		return model.Errorf(model.Invalid, "%v", err) // clients would repeat the request after UNAVAILABLE
	}
	return nil
}

// createDirectory creates a directory, but not its parents: if one is missing, a disk may not be mounted.
func (v *volumeTarget) createDirectory(dir string) error {
	if !filepath.IsAbs(dir) {
		return model.InvalidField("place", "give an absolute path, or s3://BUCKET/PREFIX")
	}
	data, err := filepath.Abs(v.server.options.DataDir)
	if err != nil {
		return err
	}
	if inside, _ := filepath.Rel(data, dir); filepath.IsLocal(inside) && inside != ownBackupsDir {
		return model.InvalidField("place", "the server has its own files there: use another directory, or %s",
			filepath.Join(data, ownBackupsDir))
	}
	if err := os.Mkdir(dir, 0o700); err != nil && !errors.Is(err, fs.ErrExist) {
		return model.InvalidField("place", "%v: use a directory that the server may write to, such as %s",
			err, filepath.Join(data, ownBackupsDir))
	}
	return nil
}

func (v *volumeTarget) Save(ctx context.Context, in model.SetVolumeBackupTargetInput) error {
	opened, err := openVolumeTarget(in)
	if err != nil {
		return err
	}
	settings, _ := json.Marshal(in) // cannot fail for strings
	if err := v.server.store.SaveVolumeBackupTarget(ctx, string(settings)); err != nil {
		return err
	}
	if !v.Describe().ByFlag {
		v.current.Store(opened)
	}
	return nil
}
