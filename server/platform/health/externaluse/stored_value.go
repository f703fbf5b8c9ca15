package externaluse

import (
	"encoding/json"
	"strings"

	"github.com/muster-cloud/muster/internal/compose/placeholder"
	"github.com/muster-cloud/muster/model"
	"github.com/muster-cloud/muster/server/base/state"
)

// storedValue is the part of core.SecretValue that this package needs.
type storedValue struct {
	Variable string `json:"variable"` // PROJECT/NAME
	Lost     bool   `json:"lost"`
}

// withStoredValues returns some variables with the stored values in place of their placeholders, and whether they have
// any. Everybody can read the id of a value, so only the values of the owning project are filled in.
func withStoredValues(v state.View, owner string, env model.Map) (filled model.Map, hasAny bool) {
	ids := placeholder.Value.KeysIn(env)
	if len(ids) == 0 {
		return env, false
	}
	values := map[string]string{}
	for _, id := range ids {
		values[id] = ""
		var stored storedValue
		row := state.Kind[storedValue](model.KindSecretValue).Row(v.Unrestricted(), id)
		if row == nil || json.Unmarshal([]byte(row.Body), &stored) != nil || stored.Lost {
			continue
		}
		if project, _, _ := strings.Cut(stored.Variable, "/"); project != "" && strings.EqualFold(project, owner) {
			values[id] = string(row.Sealed)
		}
	}
	filled, fits := placeholder.Value.ReplaceIn(env, values, model.MaxEnvBytes)
	if !fits { // no process gets these variables
		return env, false
	}
	return filled, true
}
