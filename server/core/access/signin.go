package access

import (
	"context"
	"sync"
	"time"

	"github.com/muster-cloud/muster/internal/auth"
	"github.com/muster-cloud/muster/model"
	"github.com/muster-cloud/muster/server/base"
	"github.com/muster-cloud/muster/server/base/state"
)

const (
	// maxSignInTTL is the maximum lifetime of a sign-in code.
	maxSignInTTL = time.Hour
	// DefaultSignInTTL is the default lifetime of a sign-in code.
	DefaultSignInTTL = 10 * time.Minute
	// SessionTTL is the lifetime of the key that a code is exchanged for.
	SessionTTL = 12 * time.Hour
	// LongSessionTTL is that lifetime for a user who wants to stay signed in.
	LongSessionTTL = 30 * 24 * time.Hour
	// maxSessions limits the active sessions of a key. Ended sessions are listed for sessionKept.
	maxSessions = 100
	sessionKept = 24 * time.Hour
	// maxSignIns limits the number of unused codes.
	maxSignIns = 256
)

// signIns contains the unused sign-in codes. They are not part of the state: a restart invalidates them.
type signIns struct {
	mu      sync.Mutex
	waiting map[string]signIn // by hash of the code
}

type signIn struct {
	by      model.Principal
	expires time.Time
	session time.Duration // the lifetime of the session
}

// CreateSignIn returns a code that signs a browser in once, with the caller's permissions. LIMIT: there are too many
// unused codes.
func (r *Area) CreateSignIn(
	ctx context.Context, ttl, session time.Duration,
) (code string, expires time.Time, err error) {
	if ttl <= 0 || ttl > maxSignInTTL {
		return "", expires, model.InvalidField("ttl", "%s is not between 1s and %s", ttl, maxSignInTTL)
	}
	secret, now := auth.NewSecret(), r.Opts.Now()
	expires = state.Stamp(now).Add(ttl)
	hash := auth.Hash(secret)
	if err := r.signIns.add(hash, signIn{model.PrincipalOf(ctx), expires, session}, now); err != nil {
		return "", expires, err
	}
	// The empty mutation writes the audit entry.
	if _, err := r.Mutate(ctx, func(View, *Writes) error { return nil }); err != nil {
		r.signIns.take(hash)
		return "", expires, err
	}
	return auth.Key{ID: "sign-in", Secret: secret}.Text(), expires, nil
}

// add adds a code and deletes expired ones.
func (c *signIns) add(hash string, s signIn, now time.Time) error {
	c.mu.Lock()
	defer c.mu.Unlock()
	for hash, s := range c.waiting {
		if !now.Before(s.expires) {
			delete(c.waiting, hash)
		}
	}
	if len(c.waiting) >= maxSignIns {
		return base.LimitError("signIns",
			"%d sign-in codes are unused, which is the limit: use one, or wait until some have expired", maxSignIns)
	}
	if c.waiting == nil {
		c.waiting = map[string]signIn{}
	}
	c.waiting[hash] = s
	return nil
}

// take removes a code, so that it can be used only once.
func (c *signIns) take(hash string) (signIn, bool) {
	c.mu.Lock()
	defer c.mu.Unlock()
	s, ok := c.waiting[hash]
	delete(c.waiting, hash)
	return s, ok
}

// RedeemSignIn exchanges a code for the text of an access key. The key is never valid for longer than the key that
// created the code. UNAUTHENTICATED: the code is invalid, used or expired.
func (r *Area) RedeemSignIn(ctx context.Context, code, addr string) (string, error) {
	ended := model.Errorf(model.Unauthenticated,
		"this link was already used or has expired: create a new one with muster console or muster playground")
	presented, err := auth.ParseKey(code)
	if err != nil {
		return "", ended
	}
	s, ok := r.signIns.take(auth.Hash(presented.Secret))
	if !ok || !r.Opts.Now().Before(s.expires) {
		return "", ended
	}
	secret := auth.NewSecret()
	by := s.by
	by.Addr, by.Action = addr, "signIn"
	var k *model.AccessKey
	_, err = r.Mutate(model.WithPrincipal(ctx, by), func(v View, w *Writes) error {
		if !r.IsAdmitted(v, by) { // revoked since, perhaps in the same batch
			return ended
		}
		if n := r.sessions(v, sessionParent(v, by)); n >= maxSessions {
			return base.LimitError("sessions",
				"%s has %d sessions, which is the limit: sign out in some browsers, or wait until some have expired",
				by.Name, n)
		}
		k = r.newKey(v, by, "browser", by.Role, secret)
		k.Scope, k.ExpiresAt, k.Parent = by.Scope, new(state.Stamp(r.Opts.Now()).Add(s.session)), sessionParent(v, by)
		if !by.Expires.IsZero() && by.Expires.Before(*k.ExpiresAt) {
			k.ExpiresAt = new(state.Stamp(by.Expires))
		}
		w.Key(k, "signed in with a code of "+by.Name)
		return nil
	})
	if err != nil {
		return "", err
	}
	return keyText(k.ID, secret), nil
}

// sessionParent returns the key with which a session ends. A session that was created in another session gets that
// one's parent.
func sessionParent(v View, by model.Principal) model.KeyID {
	if k := v.Key(by.Key); k != nil && k.Parent != "" {
		return k.Parent
	}
	return model.KeyID(by.Identity())
}

// sessions returns the number of active sessions of a key.
func (r *Area) sessions(v View, parent model.KeyID) int {
	now := r.Opts.Now()
	return base.Count(state.Where(v.Keys(),
		func(k *model.AccessKey) bool { return k.Parent == parent && k.StatusAt(now) == model.KeyActive }))
}

// SignOut revokes the session that the caller presents. CONFLICT: the caller presents an access key, which others may
// use, too.
func (r *Area) SignOut(ctx context.Context) error {
	_, _, err := r.changeKey(ctx, model.PrincipalOf(ctx).Key,
		func(_ View, w *Writes, k *model.AccessKey) (*model.AccessKey, error) {
			if k.Parent == "" {
				return nil, model.Errorf(model.Conflict,
					"the key %s (%s) is not a browser session and stays valid: delete your copy of it, "+
						"or ask an ADMIN to revoke it", k.ID, k.Name)
			}
			return r.RevokeKey(w, k, "signed out"), nil
		})
	return err
}

// endSessions revokes the active sessions of a key.
func (r *Area) endSessions(v View, w *Writes, parent model.KeyID, reason string) {
	now := r.Opts.Now()
	for k := range v.Keys() {
		if k.Parent == parent && k.StatusAt(now) == model.KeyActive {
			r.RevokeKey(w, k, reason)
		}
	}
}
