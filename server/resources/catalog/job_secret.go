package catalog

import (
	"errors"
	"maps"
	"slices"
	"strings"

	"github.com/muster-cloud/muster/model"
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

// ExplainJobSecrets returns an error about the result of JobSecrets with the job's own field. Other errors, and nil,
// stay as they are.
func ExplainJobSecrets(err error) error {
	e, isKnown := errors.AsType[*model.Error](err)
	if !isKnown {
		return err
	}
	own := *e
	if index, isFile := strings.CutPrefix(e.Field, "runtime.namedSecrets"); isFile {
		own.Field = "secrets" + strings.TrimSuffix(index, ".name")
	} else if strings.HasPrefix(e.Field, "runtime.secretEnv") {
		own.Field = "secretEnv"
	}
	own.Message = strings.Replace(e.Message, e.Field, own.Field, 1)
	return &own
}
