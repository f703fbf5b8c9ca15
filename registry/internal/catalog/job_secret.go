package catalog

import (
	"cmp"
	"maps"
	"slices"

	"github.com/muster-cloud/muster/model"
	"github.com/muster-cloud/muster/registry/internal/state"
)

// JobSecrets returns the secrets that a job names itself, without the ids of their values.
func JobSecrets(j model.JobSettings) (settings model.Runtime) {
	for _, name := range j.Secrets {
		settings.NamedSecrets = append(settings.NamedSecrets, model.NamedSecret{Name: name})
	}
	for _, key := range slices.Sorted(maps.Keys(j.SecretEnv)) {
		settings.SecretEnv = append(settings.SecretEnv, model.SecretVariable{Variable: key, Name: j.SecretEnv[key]})
	}
	return settings
}

// visitJobSecrets visits the secrets that the next run of each job gets.
func visitJobSecrets(v View, visit func(user string, settings *model.Runtime)) {
	for _, j := range state.Jobs.From(v, "") {
		settings := JobSecrets(j.JobSettings)
		for _, u := range editSecretUses(j.Project, &settings) {
			*u.id = cmp.Or(secrets.Get(v, u.key), &namedSecret{}).ValueID
		}
		visit("job:"+j.Path(), &settings)
	}
}
