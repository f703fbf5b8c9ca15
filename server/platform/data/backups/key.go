package backups

import (
	"context"
	"crypto/rand"
	"sync"
	"sync/atomic"

	"github.com/muster-cloud/muster/model"
	"github.com/muster-cloud/muster/server/base"
)

// The range of the length of a key that an operator supplies, in bytes.
const minVolumeKey, maxVolumeKey = 12, 256

type volumeKeyCache struct {
	changing sync.Mutex
	key      atomic.Value // a string
}

func (c *volumeKeyCache) get() string {
	key, _ := c.key.Load().(string)
	return key
}

// LoadKey reads the key of volume backups from the store.
func (r *Area) LoadKey(ctx context.Context) error {
	key, err := r.Store.VolumeBackupKey(ctx)
	r.volumeKey.key.Store(key)
	return err
}

// HasKey reports whether the key of backups exists.
func (r *Area) HasKey() bool { return r.volumeKey.get() != "" }

// SetVolumeBackupKey stores the key that encrypts the backups of volumes, and returns it. Without a key, it creates
// one. CONFLICT: there is another key, and replace is not set; or a created key would end the backups of a volume.
func (r *Area) SetVolumeBackupKey(ctx context.Context, key string, replace bool) (string, int64, error) {
	if err := base.RequireAllNodes(ctx); err != nil {
		return "", 0, err
	}
	isCreated := key == ""
	if isCreated {
		key = rand.Text()
	}
	if len(key) < minVolumeKey || model.Printable(key, maxVolumeKey) != key {
		return "", 0, model.InvalidField("key", "it is not one line of %d to %d bytes", minVolumeKey, maxVolumeKey)
	}
	r.volumeKey.changing.Lock()
	defer r.volumeKey.changing.Unlock()
	revision, err := r.Mutate(ctx, func(v View, _ *Writes) error { // first, so that there is no change without an audit
		if isCreated && r.HasKey() && hasAnyBackup(v) {
			return model.Errorf(model.Conflict, "volumes have backups, which a new key could neither read nor continue: "+
				"replace the key together with the destination, with muster backup setup DESTINATION --new-key")
		}
		if have := r.volumeKey.get(); have != "" && have != key && !replace {
			return model.Errorf(model.Conflict, "a key exists already, and the existing backups need it: "+
				"save it with muster volume key show, and then use --replace").
				WithConsent(model.Consent{
					Input:   map[string]any{"replace": true},
					Message: "the present key is replaced, although the existing backups can be read only with that key",
					Avoid:   "keep the present key, or save a copy of it first",
				})
		}
		return nil
	})
	if err == nil {
		err = r.Store.SaveVolumeBackupKey(ctx, key)
	}
	if err != nil {
		return "", 0, err
	}
	r.volumeKey.key.Store(key)
	return key, revision, nil
}

func hasAnyBackup(v View) bool {
	for record := range v.VolumeRecords() {
		if len(record.Backups) > 0 {
			return true
		}
	}
	return false
}

// RevealVolumeBackupKey returns the key, and records that in the audit. NOT_FOUND: there is none.
func (r *Area) RevealVolumeBackupKey(ctx context.Context, reason string) (string, int64, error) {
	if err := base.RequireAllNodes(ctx); err != nil {
		return "", 0, err
	}
	key, p := r.volumeKey.get(), model.PrincipalOf(ctx)
	p.Target = reason
	revision, err := r.Mutate(model.WithPrincipal(ctx, p), func(View, *Writes) error {
		if key == "" {
			return model.Errorf(model.NotFound, noVolumeKey)
		}
		return nil
	})
	return key, revision, err
}

const noVolumeKey = "there is no key for volume backups: run muster volume key create, or, for existing backups, " +
	"muster volume key import"

// CheckTarget refuses a job that needs the repositories if they are not set up.
func (r Jobs) CheckTarget() error {
	switch {
	case r.changesPlace.Load():
		return model.Errorf(model.Unavailable, "the destination for volume backups is being changed: try again")
	case !r.deps.HasVolumeTarget && r.describeTarget().Place == "":
		return model.Errorf(model.Conflict, "the server has no destination for volume backups: run muster backup setup "+
			"DESTINATION, or start it with --volume-backup-to DIRECTORY or s3://BUCKET/PREFIX")
	case r.volumeKey.get() == "":
		return model.Errorf(model.Conflict, noVolumeKey)
	}
	return nil
}
