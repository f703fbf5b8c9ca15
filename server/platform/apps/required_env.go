package apps

import (
	"slices"

	"github.com/muster-cloud/muster/model"
	"github.com/muster-cloud/muster/server/resources/appstate"
)

// updateRequiredEnv sets RequiredEnv in the copy of an app that a deployment changes, and returns a risk for each
// required variable that the deployment drops without naming it. That happens if someone deploys the app's file, and
// forgets the env file with its passwords. A variable that only a failed or rolled-back release has had is no loss.
func updateRequiredEnv(
	v View, app *model.App, release *model.Release, in *model.DeployAppInput,
) (risks []model.Warning) {
	current, target := appstate.Release(v, app.ID, app.CurrentRelease), appstate.Release(v, app.ID, app.TargetRelease)
	required := slices.Clone(in.RequiredEnv)
	for _, name := range app.RequiredEnv {
		isSet, isLive := setsVariable(release, name), setsVariable(current, name) || setsVariable(target, name)
		switch {
		case slices.Contains(in.RemoveEnv, name):
		case in.Replace && !isSet && isLive:
			risks = append(risks, model.Warning{
				Code:    model.WarnVariableUnset,
				Message: app.Name + " would lose the environment variable " + name + ", which came from an env file",
				Avoid:   "pass an --env-file that has the variable, or remove it with --remove-env " + name,
			}.AsRisk(name))
		case !in.Replace && isSet:
			required = append(required, name)
		}
	}
	slices.Sort(required)
	app.RequiredEnv = slices.Compact(required)
	return risks
}

// setsVariable reports whether a release, which may be nil, gives an environment variable a value or a secret.
func setsVariable(release *model.Release, name string) bool {
	if release == nil {
		return false
	}
	_, isPlain := release.Env[name]
	isOfName := func(secret model.SecretVariable) bool { return secret.Variable == name }
	return isPlain || slices.ContainsFunc(release.Spec.Runtime.SecretEnv, isOfName)
}
