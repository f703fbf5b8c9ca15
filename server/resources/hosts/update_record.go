package hosts

import (
	"bytes"
	"fmt"
	"maps"
	"slices"
	"strings"
	"time"

	"github.com/muster-cloud/muster/model"
	"github.com/muster-cloud/muster/server/base"
	"github.com/muster-cloud/muster/server/base/state"
	"github.com/muster-cloud/muster/server/resources/order"
)

// pendingUpdates has one record for each project with steps that wait. Its sealed part lists the updateSecrets.
const pendingUpdates = state.Kind[updateRecord](model.KindSetting)

// updateRecord has the update of a Compose project, and one for each app that was deployed on its own.
type updateRecord struct {
	Updates []pendingUpdate `json:"updates"`
}

// pendingUpdate has the steps of an update that wait. It stays after a failure, until the next update replaces it.
type pendingUpdate struct {
	App  model.AppID `json:"app,omitempty"` // empty for a Compose project
	Plan order.Plan  `json:"plan"`
	// Releases has the wanted release of each app with replicas. No other release makes its app clean, because it may
	// lack the login on which the update relies.
	Releases map[model.AppID]int `json:"releases"`
	// SwitchedAt is the time at which a host last left an app.
	SwitchedAt time.Time `json:"switchedAt,omitzero"`

	secrets updateSecrets
}

// updateSecrets has values by the keys of Plan.Changes.
type updateSecrets struct {
	Passwords map[string]map[string]string `json:"passwords,omitempty"` // of the wanted hosts
	// Left has the fingerprint of each host as the update has left it.
	Left map[string]string `json:"left,omitempty"`
}

// fingerprint returns a text that differs if the app or the restrictions of a route do. It is empty for no route.
func fingerprint(r order.Route) string {
	if !r.Exists() {
		return ""
	}
	return fmt.Sprintf("%s %q %q %q %q", r.AppID, r.Passwords, r.AllowFrom, r.ForwardAuth, r.Withheld)
}

func updateKey(project string) string { return "updates/" + strings.ToLower(project) }

// updatesIn returns the updates of a project without their passwords. The result is shared.
func updatesIn(v View, project string) []pendingUpdate {
	whole := v.Unrestricted()
	if earlier := convertDeferred(whole, project); earlier != nil {
		return earlier
	}
	return base.ValueOrZero(pendingUpdates.Get(whole, updateKey(project))).Updates
}

// loadUpdates returns a copy of the updates of a project, with their passwords.
func loadUpdates(v View, project string) []pendingUpdate {
	whole := v.Unrestricted()
	if earlier := convertDeferred(whole, project); earlier != nil {
		return earlier
	}
	all := slices.Clone(updatesIn(whole, project))
	for k, secrets := range unseal[[]updateSecrets](pendingUpdates.Row(whole, updateKey(project))) {
		u := &all[k]
		u.secrets, u.Plan.Changes = secrets, maps.Clone(u.Plan.Changes)
		for key, c := range u.Plan.Changes {
			c.Wanted.Passwords = secrets.Passwords[key]
			u.Plan.Changes[key] = c
		}
	}
	return all
}

// storeUpdates replaces the updates of a project by those that are not over. It writes nothing if they are the same.
func storeUpdates(v View, w *Writes, project string, all []pendingUpdate) error {
	const reason = "the steps that wait for an update have changed"
	whole := v.Unrestricted()
	deferredHosts.Delete(whole, w, deferredKey(project), reason)
	record, key := &updateRecord{}, updateKey(project)
	var secrets []updateSecrets
	for _, u := range all {
		if u.isOver(whole, project) {
			continue
		}
		own := updateSecrets{Passwords: map[string]map[string]string{}, Left: map[string]string{}}
		for key, c := range u.Plan.Changes {
			own.Passwords[key], own.Left[key] = c.Wanted.Passwords, u.secrets.Left[key]
		}
		record.Updates, secrets = append(record.Updates, u), append(secrets, own)
	}
	if record.Updates == nil {
		pendingUpdates.Delete(whole, w, key, reason)
		return nil
	}
	row := pendingUpdates.Row(whole, key)
	if row != nil && row.Body == string(seal(record)) && bytes.Equal(row.Sealed, seal(secrets)) {
		return nil
	}
	return pendingUpdates.Put(w, key, record, seal(secrets), reason)
}

// findChange returns the change of a host that waits, without its passwords.
func findChange(v View, project, key string) (_ order.Change, waits bool) {
	for _, u := range updatesIn(v, project) {
		if c, found := u.Plan.Changes[key]; found && !c.IsAbandoned {
			return c, true
		}
	}
	return order.Change{}, false
}
