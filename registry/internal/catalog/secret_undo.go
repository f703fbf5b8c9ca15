package catalog

import (
	"maps"
	"slices"

	"github.com/muster-cloud/muster/model"
	"github.com/muster-cloud/muster/registry/internal/core"
	"github.com/muster-cloud/muster/registry/internal/state"
)

// NoteSecrets adds the ids of the values of the named secrets in some settings to ids, unless these are gone.
func NoteSecrets(v View, project string, settings model.Runtime, ids model.Map) {
	for _, u := range editSecretUses(project, &settings) {
		if _, found := core.LoadSecret(v, *u.id); found {
			ids[u.key] = *u.id
		}
	}
}

// RestoreSecrets gives settings the values of NoteSecrets. Those that were deleted with their secret do not return.
func RestoreSecrets(v View, project string, settings *model.Runtime, ids model.Map) {
	for _, u := range editSecretUses(project, settings) {
		if _, found := core.LoadSecret(v, ids[u.key]); found {
			*u.id = ids[u.key]
		}
	}
}

// ChangedSecrets returns the secrets that have got another value since NoteSecrets, sorted. lost has those whose
// earlier value is gone.
func ChangedSecrets(v View, ids model.Map) (changed, lost []string) {
	for _, key := range slices.Sorted(maps.Keys(ids)) {
		if _, found := core.LoadSecret(v, ids[key]); !found {
			lost = append(lost, key)
		} else if core.ValueOrZero(secrets.Get(v, key)).ValueID != ids[key] {
			changed = append(changed, key)
		}
	}
	return changed, lost
}

func isInUndoPoint(v View, secret, id string) bool {
	for point := range state.UndoPoints(v, id) {
		if point.Secrets[secret] == id {
			return true
		}
	}
	return false
}
