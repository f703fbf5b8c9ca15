package apps

import (
	"slices"

	"github.com/muster-cloud/muster/model"
)

// updateRequiredEnv sets RequiredEnv in the copy of an app that a deployment changes, and returns a risk for each
// required variable that the deployment drops without naming it. That happens if someone deploys the app's file, and
// forgets the env file with its passwords.
func updateRequiredEnv(app *model.App, release *model.Release, in *model.DeployAppInput) (risks []model.Warning) {
	isSet := func(name string) bool {
		_, isPlain := release.Env[name]
		isOfName := func(secret model.SecretVariable) bool { return secret.Variable == name }
		return isPlain || slices.ContainsFunc(release.Spec.Runtime.SecretEnv, isOfName)
	}
	required := slices.Clone(in.RequiredEnv)
	for _, name := range app.RequiredEnv {
		switch {
		case slices.Contains(in.RemoveEnv, name):
		case in.Replace && !isSet(name):
			risks = append(risks, model.Warning{
				Code:    model.WarnVariableUnset,
				Message: app.Name + " would lose the environment variable " + name + ", which came from an env file",
				Avoid:   "repeat --env-file, or remove the variable with --remove-env " + name,
			}.AsRisk(name))
		case !in.Replace && isSet(name):
			required = append(required, name)
		}
	}
	slices.Sort(required)
	app.RequiredEnv = slices.Compact(required)
	return risks
}
