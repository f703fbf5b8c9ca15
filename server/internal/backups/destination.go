package backups

import (
	"context"
	"encoding/json"
	"errors"
	"io/fs"
	"os"
	"path/filepath"
	"slices"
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

// Destination is the place for the backups of volumes: that of --volume-backup-to, or else the one in the database.
type Destination struct {
	options Options
	current atomic.Pointer[openedDestination]
}

type openedDestination struct {
	model.VolumeBackupTarget
	files backup.Repositories // nil: none
	lines *place.Place        // of files
}

// load opens the place at the beginning of a term.
func (d *Destination) load(ctx context.Context, o Options) error {
	d.options = o
	if files := o.Repositories; files != nil {
		described := model.VolumeBackupTarget{Place: files.String(), ByFlag: true}
		d.current.Store(&openedDestination{described, files, place.New(files.(backup.Tree))})
		return nil
	}
	d.current.Store(&openedDestination{})
	stored, err := o.Store.VolumeBackupTarget(ctx)
	if err != nil || stored == "" {
		return err
	}
	var in model.SetVolumeBackupTargetInput
	var opened *openedDestination
	if err = json.Unmarshal([]byte(stored), &in); err == nil {
		opened, err = openDestination(in)
	}
	if err != nil { // only a server that runs can be given another place
		o.Log.Error("the destination of volume backups cannot be used: set it again", "error", err)
		return nil
	}
	d.current.Store(opened)
	return nil
}

func openDestination(in model.SetVolumeBackupTargetInput) (opened *openedDestination, err error) {
	opened = &openedDestination{}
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

var _ place.Holder = (*Destination)(nil)

// Place returns the backup histories at the destination, or nil if none is set.
func (d *Destination) Place() *place.Place { return d.current.Load().lines }

func (d *Destination) files() backup.Repositories { return d.current.Load().files }

// noteFailure records an error if it is a fault of the place.
func (d *Destination) noteFailure(ctx context.Context, err error) {
	if backup.IsFault(err) && ctx.Err() == nil {
		d.Place().NoteFault(err, time.Now())
	}
}

// Describe returns the destination without its credentials.
func (d *Destination) Describe() model.VolumeBackupTarget {
	return d.current.Load().VolumeBackupTarget
}

// Test returns INVALID unless a destination can be written to, and CONFLICT if a flag sets another.
func (d *Destination) Test(ctx context.Context, in model.SetVolumeBackupTargetInput) error {
	if d.Describe().ByFlag && in.Place != "" {
		return model.Errorf(model.Conflict,
			"the server's --volume-backup-to sets the destination: change or remove the flag")
	}
	if all := in.Place + in.AccessKeyID + in.SecretAccessKey; model.Printable(all, maxTargetText) != all {
		return model.InvalidField("place", "with its credentials, it is not one line of up to %d bytes", maxTargetText)
	}
	opened, err := openDestination(in)
	if err != nil || opened.files == nil {
		return err
	}
	if in.Place != d.Describe().Place {
		if err := backup.CheckNew(opened.files); err != nil {
			return err
		}
	}
	if !strings.Contains(in.Place, "://") {
		if err := d.createDirectory(in.Place); err != nil {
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
func (d *Destination) createDirectory(dir string) error {
	if !filepath.IsAbs(dir) {
		return model.InvalidField("place", "give an absolute path, or s3://BUCKET/PREFIX")
	}
	data, err := filepath.Abs(d.options.DataDir)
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

// Save stores a destination, and uses it unless a flag sets another.
func (d *Destination) Save(ctx context.Context, in model.SetVolumeBackupTargetInput) error {
	opened, err := openDestination(in)
	if err != nil {
		return err
	}
	settings, _ := json.Marshal(in) // cannot fail for strings
	if err := d.options.Store.SaveVolumeBackupTarget(ctx, string(settings)); err != nil {
		return err
	}
	if !d.Describe().ByFlag {
		d.current.Store(opened)
	}
	return nil
}

// SaveWithKey is Save that also stores a new key. It refuses a place with backups, which that key would not open.
func (d *Destination) SaveWithKey(ctx context.Context, in model.SetVolumeBackupTargetInput, key string) error {
	opened, err := openDestination(in)
	if err != nil {
		return err
	}
	folders, err := opened.files.(backup.Tree).Folders(ctx, "")
	if err != nil {
		return model.Errorf(model.Invalid, "%v", err)
	}
	if slices.ContainsFunc(folders, func(name string) bool { return name != "lost+found" }) {
		return model.Errorf(model.Conflict, "%s is not empty, and a new key opens no earlier backups: "+
			"choose an empty directory or prefix", opened.files)
	}
	settings, _ := json.Marshal(in) // cannot fail for strings
	if err := d.options.Store.SaveVolumeBackupTargetAndKey(ctx, string(settings), key); err != nil {
		return err
	}
	d.current.Store(opened)
	return nil
}
