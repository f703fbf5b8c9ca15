package catalog

import (
	"bytes"
	"context"
	"crypto/rand"
	"slices"
	"strings"

	"github.com/muster-cloud/muster/model"
	"github.com/muster-cloud/muster/registry/internal/state"
)

// secretValues has the values of secrets as the sealed parts of its objects, by random id. They never change.
const secretValues = state.Kind[struct{}](model.KindSecretValue)

func storeSecret(w *Writes, value []byte, reason string) (id string, err error) {
	id = strings.ToLower(rand.Text())
	return id, secretValues.Put(w, id, &struct{}{}, value, reason)
}

func loadSecret(v View, id string) (value []byte, found bool) {
	v.Scope = state.Scope{}
	if row := secretValues.Row(v, id); row != nil {
		return row.Sealed, true
	}
	return nil, false
}

// SealSecrets stores the values of mounts, and returns the mounts with ids in their place. A value keeps the id that it
// has at the same path in a release of the app. Everybody can read ids, so it accepts one in the input only from such a
// release. app is nil for a service or a new app.
func SealSecrets(v View, w *Writes, app *model.App, mounts []model.SecretMount) (_ []model.SecretMount, err error) {
	var known []model.SecretMount
	if app != nil && len(mounts) > 0 {
		for _, release := range v.Releases(app.ID) {
			known = append(known, release.Spec.Runtime.Secrets...)
		}
	}
	mounts = slices.Clone(mounts)
	for i := range mounts {
		m := &mounts[i]
		k := slices.IndexFunc(known, func(old model.SecretMount) bool {
			value, found := loadSecret(v, old.ID)
			return found && (m.ID == old.ID || m.ID == "" && m.Path == old.Path && bytes.Equal(m.Value, value))
		})
		switch {
		case k >= 0:
			m.ID = known[k].ID
		case m.ID != "":
			return nil, model.InvalidField(model.SecretField(i)+".id",
				"it is not from a release of the same app; give the value")
		default:
			if m.ID, err = storeSecret(w, m.Value, "stored for "+m.Path); err != nil {
				return nil, err
			}
		}
		m.Value = nil
	}
	return mounts, nil
}

// AssignedSecret returns the value of a secret. NOT_FOUND: no service on the calling node mounts it.
func (r *Area) AssignedSecret(ctx context.Context, uid model.NodeUID, incarnation int64, id string) ([]byte, error) {
	v := r.View()
	if _, err := r.CallingNode(ctx, v, uid, incarnation); err != nil {
		return nil, err
	}
	mounts := func(s *model.Service) bool {
		return !s.Gone() && slices.ContainsFunc(s.Runtime.Secrets, func(m model.SecretMount) bool { return m.ID == id })
	}
	if value, found := loadSecret(v, id); found {
		for i := range v.InstancesOn(uid) {
			if slices.ContainsFunc(v.ServicesOf(i.ID), mounts) {
				return value, nil
			}
		}
	}
	return nil, model.Errorf(model.NotFound, "the server has no such secret for this node: deploy its value again")
}

// DeleteUnusedSecrets deletes the values that no release and no service has.
func DeleteUnusedSecrets(v View, w *Writes) {
	var used map[string]bool
	for id := range secretValues.From(v, "") {
		if used == nil {
			used = secretsInUse(v)
		}
		if !used[id] {
			secretValues.Delete(v, w, id, "nothing mounts it any more")
		}
	}
}

func secretsInUse(v View) map[string]bool {
	used := map[string]bool{}
	add := func(settings model.Runtime) {
		for _, m := range settings.Secrets {
			used[m.ID] = true
		}
	}
	for release := range allReleases(v) {
		add(release.Spec.Runtime)
	}
	for s := range v.Services() {
		if !s.Gone() {
			add(s.Runtime)
		}
	}
	return used
}
