package base

import (
	"strings"

	"github.com/muster-cloud/muster/internal/compose/placeholder"
	"github.com/muster-cloud/muster/model"
)

// VariableOf returns the project and the name of the variable that has or had a value, whatever the scope of the view.
func VariableOf(v View, valueID string) (project, name string) {
	project, name, _ = strings.Cut(ValueOrZero(SecretValues.Get(v.Unrestricted(), valueID)).Variable, "/")
	return project, name
}

// pinnedValues returns by their ids the values that a service's variables refer to, or nil without references.
// Everybody can read ids, so it leaves out all but the variables of the service's own project.
func pinnedValues(v View, s *model.Service) model.Map {
	ids := placeholder.Value.KeysIn(s.Env)
	if len(ids) == 0 {
		return nil
	}
	whole := v.Unrestricted()
	values := model.Map{}
	i := whole.AnyInstance(s.InstanceID)
	if i == nil {
		return values
	}
	owner, _ := OwnerOf(whole, i)
	for _, id := range Sorted(ids) {
		project, _ := VariableOf(whole, id)
		if value, found := LoadSecret(whole, id); found && project == owner {
			values[id] = string(value)
		}
	}
	return values
}

// ProcessEnv returns the variables of a service as its process gets them. If a value is lost, it returns none: the node
// then keeps a running process, and starts no other.
func ProcessEnv(v View, s *model.Service) model.Map {
	values := pinnedValues(v, s)
	if values == nil {
		return s.Env
	}
	const limit = 2 * model.MaxEnvBytes // a job has its own variables and those of its app
	env, _ := placeholder.Value.ReplaceIn(s.Env, values, limit)
	return OrEmpty(env)
}

// variablesToHide returns the project's variables that a service has, also as parts of its own.
func variablesToHide(v View, s *model.Service) model.Map {
	values := model.Map{}
	for id, value := range pinnedValues(v, s) {
		_, name := VariableOf(v, id)
		values[name] = value
	}
	return values
}
