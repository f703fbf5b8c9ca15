package access

import (
	"time"

	"github.com/muster-cloud/muster/model"
	"github.com/muster-cloud/muster/server/base/state"
)

// CollectGarbage deletes expired secrets, and the keys and tokens that are past their retention.
func (r *Area) CollectGarbage(v View, w *Writes) {
	for _, k := range r.endedKeys(v) {
		w.ForgetKey(k, "ended a while ago")
	}
	now := r.ExpiryTime(0)
	for _, k := range r.endedOverlaps(v, now) {
		next := r.editKey(k)
		next.DropExpiredSecrets(now)
		w.Key(next, "the previous secret has expired")
		r.endSessions(v, w, k.ID, "the previous secret of its key has expired")
	}
	for t := range v.Tokens() {
		if r.HasExpired(t.ExpiresAt, r.Opts.KeepAudit) {
			w.ForgetToken(t, "ended a while ago")
		}
	}
}

// endedKeys returns the revoked and expired keys whose retention has ended. Sessions, of which there can be many, are
// retained for a shorter time; the audit still has the sign-ins.
func (r *Area) endedKeys(v View) (due []*model.AccessKey) {
	for k := range v.Keys() {
		at := state.EndOf(k)
		keep := r.Opts.KeepAudit
		if k.Parent != "" {
			keep = min(keep, sessionKept)
		}
		if at != nil && r.HasExpired(*at, keep) {
			due = append(due, k)
		}
	}
	return due
}

// endedOverlaps returns the active keys of which an old secret has expired. Deleting that secret is a change, which
// closes the streams that it opened.
func (r *Area) endedOverlaps(v View, now time.Time) (due []*model.AccessKey) {
	for k := range v.Keys() {
		old := k.OldSecrets() // the oldest expires first
		if len(old) > 0 && !now.Before(old[0].Until) && k.StatusAt(now) == model.KeyActive {
			due = append(due, k)
		}
	}
	return due
}
