package access

import (
	"context"
	"time"

	"github.com/muster-cloud/muster/internal/auth"
	"github.com/muster-cloud/muster/internal/text/naming"
	"github.com/muster-cloud/muster/model"
	"github.com/muster-cloud/muster/server/base"
	"github.com/muster-cloud/muster/server/base/state"
)

// AccessKeys returns a page of the keys in order of their number.
func (r *Area) AccessKeys(page model.PageInput) (*model.AccessKeyConnection, error) {
	limit, err := page.Limit()
	if err != nil {
		return nil, err
	}
	after, err := base.ParseCursor(page.After, naming.IsKeyID)
	if err != nil {
		return nil, err
	}
	v := r.View()
	rest := state.Where(v.KeysFrom(model.KeyID(after)), func(k *model.AccessKey) bool { return string(k.ID) != after })
	key := func(k *model.AccessKey) string { return string(k.ID) }
	c := &model.AccessKeyConnection{Count: func() int { return base.Count(v.Keys()) }}
	c.Edges, c.PageInfo = base.TakeEdges[model.AccessKeyEdge](rest, limit, after, key)
	return c, nil
}

// CreateAccessKey creates a key and returns it with its text, which is not stored and cannot be read again. A repeated
// requestId returns the same key without its text. CONFLICT: a removed project has left something under the name.
func (r *Area) CreateAccessKey(
	ctx context.Context, in model.CreateAccessKeyInput,
) (k *model.AccessKey, text string, revision int64, err error) {
	if err := in.Validate(r.Opts.Now()); err != nil {
		return nil, "", 0, err
	}
	scope, err := r.initialScope(ctx, in)
	if err != nil {
		return nil, "", 0, err
	}
	removal, err := r.findRemoval(ctx, scope.Project)
	if err != nil {
		return nil, "", 0, err
	}
	p := model.PrincipalOf(ctx)
	request := r.NewRequest(p, in.RequestID, in)
	secret := auth.NewSecret()
	made := false
	k, revision, err = r.MutateObject(ctx, func(v View, w *Writes) (*model.AccessKey, error) {
		earlier, err := request.EarlierResult(v)
		if err != nil {
			return nil, err
		}
		if made = earlier == ""; !made {
			k := v.Key(model.KeyID(earlier))
			if k == nil {
				return nil, model.Errorf(model.NotFound,
					"the key %s that this requestId created was deleted: use a new requestId", earlier)
			}
			return k, nil
		}
		k := r.newKey(v, p, in.Name, in.Role, secret)
		k.Scope = scope
		if in.ExpiresAt != nil {
			k.ExpiresAt = new(state.Stamp(*in.ExpiresAt))
		}
		w.Key(k, "created")
		request.Record(w, string(k.ID))
		return k, r.handOverName(v, w, scope.Project, removal)
	})
	if err != nil {
		return nil, "", 0, err
	}
	if made {
		text = keyText(k.ID, secret)
	}
	return k, text, revision, nil
}

func (r *Area) newKey(
	v View, by model.Principal, name string, role model.Role, secret auth.Secret,
) *model.AccessKey {
	return &model.AccessKey{
		ID: model.KeyIDOf(v.Meta().Sequences[model.KeySequence] + 1), Name: name, Role: role,
		Hash: auth.Hash(secret), Secret: 1, CreatedAt: state.Stamp(r.Opts.Now()), CreatedBy: by.Name,
	}
}

func keyText(id model.KeyID, secret auth.Secret) string {
	return auth.Key{ID: string(id), Secret: secret}.Text()
}

// RevokeAccessKey revokes a key and closes every stream that it opened. This cannot be undone. Revoking a revoked key
// changes nothing. CONFLICT: it is the last valid ADMIN key, or the key of a node and the risk is not acknowledged.
func (r *Area) RevokeAccessKey(
	ctx context.Context, id model.KeyID, acknowledge ...string,
) (*model.AccessKey, int64, error) {
	if err := model.CheckAcknowledge(acknowledge); err != nil {
		return nil, 0, err
	}
	return r.changeKey(ctx, id, func(v View, w *Writes, k *model.AccessKey) (*model.AccessKey, error) {
		if k.RevokedAt != nil {
			return k, nil
		}
		if r.lastAdmin(v, k) {
			return nil, model.Errorf(model.Conflict,
				"%s is the last active ADMIN key, and only ADMIN keys can create keys: create another ADMIN key first",
				k.ID)
		}
		risks := r.risksOfRevoking(v, k)
		base.RequireConsent(w, acknowledge, func() []model.Warning { return risks })
		r.endSessions(v, w, k.ID, "its key was revoked")
		return r.RevokeKey(w, k, "revoked"), nil
	})
}

// editKey returns a copy of a key to be written. It has the last use, which the write would otherwise erase on disk.
func (r *Area) editKey(k *model.AccessKey) *model.AccessKey {
	next := k.Clone()
	next.LastUsedAt = r.LastUsed(k)
	return next
}

// RevokeKey writes a key as revoked, and returns that copy.
func (r *Area) RevokeKey(w *Writes, k *model.AccessKey, reason string) *model.AccessKey {
	next := r.editKey(k)
	next.RevokedAt = new(state.Stamp(r.Opts.Now()))
	next.DropOldSecrets()
	w.Key(next, reason)
	return next
}

// lastAdmin reports whether k is the only valid ADMIN key that does not expire.
func (r *Area) lastAdmin(v View, k *model.AccessKey) bool {
	if k.Role != model.Admin || k.ExpiresAt != nil {
		return false
	}
	for other := range v.Keys() {
		if other.ID != k.ID && other.Role == model.Admin && other.ExpiresAt == nil && other.RevokedAt == nil {
			return false
		}
	}
	return true
}

// RotateAccessKey gives a key a new secret. The old secret stays valid for the overlap, so that its holders can change
// over, and no earlier secret stays valid for longer. An overlap of 0 revokes them all at once and closes their streams.
// LIMIT: too many old secrets would be valid.
func (r *Area) RotateAccessKey(
	ctx context.Context, id model.KeyID, overlap time.Duration,
) (k *model.AccessKey, text string, revision int64, err error) {
	if overlap < 0 || overlap > model.MaxKeyOverlap {
		return nil, "", 0, model.InvalidField("overlap", "%s is not between 0s and %s", overlap, model.MaxKeyOverlap)
	}
	secret := auth.NewSecret()
	k, revision, err = r.changeKey(ctx, id, func(v View, w *Writes, k *model.AccessKey) (*model.AccessKey, error) {
		if status := r.KeyStatus(k); status != model.KeyActive {
			return nil, model.Errorf(model.Conflict, "the key %s is %s: create a new one", k.ID, status)
		}
		if overlap == 0 {
			r.endSessions(v, w, k.ID, "its key was rotated")
		}
		rotated := r.rotate(w, k, secret, overlap)
		if len(rotated.OldSecrets()) > model.MaxOldSecrets {
			return nil, model.Errorf(model.Limit, "%d old secrets of the key %s are still valid: wait until one has "+
				"expired, or end them all with an overlap of 0s", model.MaxOldSecrets, k.ID)
		}
		return rotated, nil
	})
	if err != nil {
		return nil, "", 0, err
	}
	return k, keyText(k.ID, secret), revision, nil
}

func (r *Area) rotate(w *Writes, k *model.AccessKey, secret auth.Secret, overlap time.Duration) *model.AccessKey {
	next := r.editKey(k)
	next.Rotate(auth.Hash(secret), state.Stamp(r.Opts.Now()), overlap)
	w.Key(next, "rotated")
	return next
}

func (r *Area) changeKey(
	ctx context.Context, id model.KeyID, change func(View, *Writes, *model.AccessKey) (*model.AccessKey, error),
) (*model.AccessKey, int64, error) {
	if err := model.CheckID("id", string(id)); err != nil {
		return nil, 0, err
	}
	return r.MutateObject(ctx, func(v View, w *Writes) (*model.AccessKey, error) {
		id, err := r.ResolveKeyID(v, id)
		if err != nil {
			return nil, err
		}
		k := v.Key(id)
		if k == nil {
			return nil, model.Errorf(model.NotFound, "there is no key %q: see the list of keys", id)
		}
		return change(v, w, k)
	})
}

// RecoverAdminKey creates another ADMIN key of that name and returns its text. It is for operators who can start the
// server but have lost their key.
func (r *Area) RecoverAdminKey(ctx context.Context, name string) (string, error) {
	secret := auth.NewSecret()
	by := model.Principal{Name: base.SystemActor.Name, Action: "newAdminKey"}
	var made *model.AccessKey
	err := r.MutateAsSystem(ctx, r.WithAudit(by, func(v View, w *Writes) error {
		made = r.newKey(v, by, name, model.Admin, secret)
		w.Key(made, "created at a start with --new-admin-key")
		return nil
	}))
	if err != nil {
		return "", err
	}
	return keyText(made.ID, secret), nil
}

// EnsureAdminKey creates an ADMIN key of that name if there is no valid one, and returns its text. If the valid one has
// that name and was never used, its text may be lost, so it gets a new secret. Otherwise nothing changes and the result
// is "".
func (r *Area) EnsureAdminKey(ctx context.Context, name string) (string, error) {
	secret := auth.NewSecret()
	var made *model.AccessKey
	err := r.MutateAsSystem(ctx, func(v View, w *Writes) error {
		made = nil
		for k := range v.Keys() {
			if k.Role != model.Admin || k.ExpiresAt != nil || k.RevokedAt != nil {
				continue
			}
			if k.Name == name && r.LastUsed(k) == nil {
				made = r.rotate(w, k, secret, 0)
			}
			return nil
		}
		made = r.newKey(v, model.Principal{Name: base.SystemActor.Name}, name, model.Admin, secret)
		w.Key(made, "created at the first start")
		return nil
	})
	if err != nil || made == nil {
		return "", err
	}
	return keyText(made.ID, secret), nil
}
