package catalog

import (
	"maps"
	"slices"
	"time"

	"github.com/muster-cloud/muster/model"
	"github.com/muster-cloud/muster/server/base"
	"github.com/muster-cloud/muster/server/base/state"
)

// The variables of a pasted Compose file are stored with its version, and the removal of a project deletes all
// versions. But the project's volumes and backups may stay, and a variable may be the only copy of their password. So
// the removal keeps the pasted variables beside the project's other variables, with the mark IsPasted. They stay until
// the next pasted version takes them over, or until a user removes them.
//
// The mark is needed because a file can use a pasted variable in any key, such as image, but it can use the others
// only as secrets.

// KeepPastedVariables stores the variables of a version that is about to be deleted. It leaves out those for which the
// project has an encrypted variable, because that overrides them.
func KeepPastedVariables(v View, w *Writes, project string, values map[string]string, now time.Time) error {
	encrypted := VariablesOf(v, project)
	for _, name := range slices.Sorted(maps.Keys(values)) {
		if _, isOverridden := encrypted[name]; isOverridden {
			continue
		}
		o := Variable{ValueID: newValueID(), IsPasted: true, ProjectVariable: model.ProjectVariable{
			Name:      name,
			Empty:     values[name] == "",
			UpdatedAt: state.Stamp(now),
		}}
		if err := putVariable(w, project, o, []byte(values[name])); err != nil {
			return err
		}
	}
	return nil
}

// KeptPastedVariables returns the values that KeepPastedVariables has stored, by name. It leaves out those that were
// lost with the encryption key.
func KeptPastedVariables(v View, project string) map[string]string {
	values := map[string]string{}
	for name, o := range AllVariablesOf(v, project) {
		if !o.IsPasted {
			continue
		}
		if value, found := base.LoadSecret(v, o.ValueID); found {
			values[name] = string(value)
		}
	}
	return values
}

// DeletePastedVariables deletes what KeepPastedVariables has stored, when a new version has taken that over.
func DeletePastedVariables(v View, w *Writes, project string) {
	for key, o := range variables.Under(v, variableKey(project, "")) {
		if o.IsPasted {
			variables.Delete(v, w, key, "a version has taken it over")
		}
	}
}
