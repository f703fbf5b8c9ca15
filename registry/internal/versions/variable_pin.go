package versions

import (
	"slices"
	"strconv"

	"github.com/muster-cloud/muster/internal/placeholder"
	"github.com/muster-cloud/muster/model"
	"github.com/muster-cloud/muster/registry/internal/catalog"
	"github.com/muster-cloud/muster/registry/internal/core"
)

// maxFilledSecretBytes limits all secrets of a version that have variables of the project.
const maxFilledSecretBytes = 16 << 20

// pinning replaces the placeholders of an input. Its maps have the variables that it has met, by name.
type pinning struct {
	view              View
	project           string
	stored            map[string]catalog.Variable
	ids, values, pins model.Map
	secretBytes       int
}

// pinVariables gives a target the present values of its project's variables. Secrets get the values themselves. The
// variables of apps and jobs get their ids, because releases may be stored without encryption.
func (t *target) pinVariables(v View) (err error) {
	t.valueIDs = model.Map{}
	p := &pinning{
		view:    v,
		project: t.Name,
		stored:  catalog.VariablesOf(v, t.Name),
		ids:     t.valueIDs,
		values:  model.Map{},
		pins:    model.Map{},
	}
	for _, m := range t.members {
		if m.App.Env, err = p.pinEnv(m.App.Env); err != nil {
			return m.qualify(err)
		}
		if m.App.Runtime.Secrets, err = p.fillSecrets(m.App.Runtime.Secrets); err != nil {
			return m.qualify(err)
		}
	}
	t.Jobs = slices.Clone(t.Jobs)
	for k := range t.Jobs {
		if t.Jobs[k].Env, err = p.pinEnv(t.Jobs[k].Env); err != nil {
			return t.qualifyJob(k, err)
		}
	}
	if len(p.stored) > 0 && len(p.ids) == 0 && t.Checkout == nil && t.file == nil {
		t.warnings = append(t.warnings, model.Warning{
			Code:        model.WarnVariablesIgnored,
			Message:     "the server has variables for " + t.Name + ", and this deployment uses none of them",
			Avoid:       "upgrade muster on the machine that deploys",
			Acknowledge: "do nothing",
		})
	}
	return nil
}

func (p *pinning) loadValues(field string, names []string) error {
	for _, name := range core.Sorted(names) {
		id := p.stored[name].ValueID
		value, found := core.LoadSecret(p.view, id)
		if !found {
			err := model.Errorf(model.NotFound, "the server has no value of a variable: run muster project env set "+
				"%s %.128s", p.project, name)
			err.Field = field
			return err
		}
		p.ids[name] = id
		p.values[name] = string(value)
		p.pins[name] = placeholder.Value.Of(id)
	}
	return nil
}

func (p *pinning) pinEnv(env model.Map) (model.Map, error) {
	names := placeholder.Variable.KeysIn(env)
	if err := p.loadValues("env", names); err != nil || len(names) == 0 {
		return env, err
	}
	plain, plainFits := placeholder.Variable.ReplaceIn(env, p.values, model.MaxEnvBytes)
	pinned, pinnedFits := placeholder.Variable.ReplaceIn(env, p.pins, model.MaxEnvBytes)
	if !plainFits || !pinnedFits {
		return nil, model.InvalidField("env", "with the variables on the server, it has more than %d KiB; use a secret",
			model.MaxEnvBytes>>10)
	}
	if _, err := strconv.ParseUint(plain["PORT"], 10, 16); err == nil { // it is the default of the app's port
		pinned["PORT"] = plain["PORT"]
	}
	asApp := model.DeployAppInput{Name: p.project, Env: plain}
	return pinned, asApp.Validate()
}

func (p *pinning) fillSecrets(mounts []model.SecretMount) ([]model.SecretMount, error) {
	mounts = slices.Clone(mounts)
	for i, m := range mounts {
		names := slices.Collect(placeholder.Variable.Keys(string(m.Value)))
		if len(names) == 0 {
			continue
		}
		if err := p.loadValues(model.SecretField(i), names); err != nil {
			return nil, err
		}
		value, fits := placeholder.Variable.Replace(string(m.Value), p.values, maxFilledSecretBytes-p.secretBytes)
		if !fits {
			return nil, model.InvalidField(model.SecretField(i), "the secrets with variables on the server have more "+
				"than %d MiB; use muster secret set", maxFilledSecretBytes>>20)
		}
		p.secretBytes += len(value)
		mounts[i].Value = []byte(value)
	}
	return mounts, nil
}
