package versions

import (
	"slices"
	"strings"

	"github.com/muster-cloud/muster/model"
	"github.com/muster-cloud/muster/registry/internal/core"
)

// compareVariables warns of the variables that lose their value, or get that of another checkout's untracked file.
func (t *target) compareVariables(last model.Checkout) {
	type key struct{ envFile, name string }
	now, present := t.Checkout, map[key]*model.CheckoutVariable{}
	for k := range now.Variables {
		o := &now.Variables[k]
		o.SetBy = now.ID
		present[key{o.EnvFile, o.Name}] = o
	}
	var unset, changed []string
	for _, old := range last.Variables {
		o := present[key{old.EnvFile, old.Name}]
		if o == nil && slices.Contains(now.EnvFiles, old.EnvFile) {
			o = &model.CheckoutVariable{}
		}
		switch foreign := old.SetBy != now.ID; {
		case o == nil: // the files no longer read it
		case o.Checksum == old.Checksum:
			o.SetBy = old.SetBy
		case o.Checksum == "" && (!o.Empty || foreign): // pipelines turn a missing secret into an empty one
			unset = append(unset, old.Name)
		case o.Untracked && foreign:
			changed = append(changed, old.Name)
		}
	}
	t.warnOfVariables(model.WarnVariableUnset, "variables have a value in the live version, and none here: ", unset)
	t.warnOfVariables(model.WarnVariableChanged,
		"live values would be replaced from this checkout's untracked files, which may be for development: ", changed)
}

func (t *target) warnOfVariables(code, effect string, names []string) {
	if len(names) > 0 {
		t.warnings = append(t.warnings, model.Warning{
			Code:        code,
			Message:     effect + strings.Join(core.Sorted(names), ", "),
			Avoid:       "give them their live values, in the environment or in their files",
			Acknowledge: "do nothing",
		})
	}
}

// variablesAfterRestart returns the last variables with the present secrets from files: a restart sends only those.
func variablesAfterRestart(last, now []model.CheckoutVariable) []model.CheckoutVariable {
	secrets := slices.DeleteFunc(slices.Clone(now),
		func(o model.CheckoutVariable) bool { return !strings.HasPrefix(o.Name, "secrets/") })
	return replaceMatching(last, secrets, func(o model.CheckoutVariable) string { return o.Name })
}
