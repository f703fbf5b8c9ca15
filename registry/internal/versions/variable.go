package versions

import (
	"cmp"
	"context"
	"maps"
	"regexp"
	"slices"
	"strings"

	"github.com/muster-cloud/muster/internal/compose/placeholder"
	"github.com/muster-cloud/muster/model"
	"github.com/muster-cloud/muster/registry/internal/catalog"
	"github.com/muster-cloud/muster/registry/internal/core"
	"github.com/muster-cloud/muster/registry/internal/projects"
)

// Variables returns the variables of a project without their values. The project need not exist.
func (r *Area) Variables(ctx context.Context, project string) (*model.ProjectVariables, error) {
	file, err := r.FileOf(ctx, project, 0) // checks the caller
	if err := cmp.Or(err, model.CheckProjectName("project", project)); err != nil {
		return nil, err
	}
	v := r.core.View()
	all, latest := catalog.VariablesOf(v, project), latestVersion(v, project)
	out := &model.ProjectVariables{Variables: []model.ProjectVariable{}, Pasted: []string{}}
	for _, name := range slices.Sorted(maps.Keys(all)) {
		o := all[name]
		o.Status = variableStatus(v, o, latest)
		out.Variables = append(out.Variables, o.ProjectVariable)
	}
	for _, name := range slices.Sorted(maps.Keys(core.ValueOrZero(file).Variables)) {
		if _, overridden := all[name]; !overridden {
			out.Pasted = append(out.Pasted, name)
		}
	}
	for _, name := range slices.Sorted(maps.Keys(latest.ValueIDs)) {
		if _, isStored := all[name]; !isStored {
			out.Removed = append(out.Removed, name)
		}
	}
	return out, nil
}

// DifferingVariables returns the sorted names of the stored variables whose model.VariableChecksum is not the given
// one. That confirms a guessed value, as setting it does, so only callers who may set variables can be allowed.
func (r *Area) DifferingVariables(ctx context.Context, project string, checksums model.Map) ([]string, error) {
	if err := cmp.Or(core.RequireProject(ctx, project), model.CheckProjectName("project", project)); err != nil {
		return nil, err
	}
	v := r.core.View()
	names := []string{}
	for name, o := range catalog.VariablesOf(v, project) {
		given, isGiven := checksums[name]
		value, isStored := core.LoadSecret(v, o.ValueID)
		if isGiven && isStored && given != model.VariableChecksum(string(value)) {
			names = append(names, name)
		}
	}
	slices.Sort(names)
	return names, nil
}

// latestVersion returns the zero value if there is none.
func latestVersion(v View, project string) model.ProjectVersion {
	return core.ValueOrZero(core.ProjectVersions.Get(v, core.VersionKey(project, projects.AppliedOf(v, project).Version)))
}

func variableStatus(v View, o catalog.Variable, latest model.ProjectVersion) model.ProjectVariableStatus {
	_, found := core.LoadSecret(v, o.ValueID)
	switch deployed := latest.ValueIDs[o.Name]; {
	case !found:
		return model.VariableLost
	case deployed == o.ValueID:
		return model.VariableDeployed
	case deployed != "" || latest.RollbackOf > 0 || !latest.CreatedAt.After(o.UpdatedAt):
		return model.VariablePending
	}
	return model.VariableUnused
}

// pinVariables gives a target the present values of its project's variables.
func (t *target) pinVariables(v View) (err error) {
	p := catalog.NewPinning(v, t.Name)
	t.valueIDs = p.IDs
	for _, m := range t.members {
		if err := p.PinApp(&m.App); err != nil {
			return m.qualify(err)
		}
	}
	t.Jobs = slices.Clone(t.Jobs)
	for k := range t.Jobs {
		if t.Jobs[k].Env, err = p.PinEnv(t.Jobs[k].Env); err != nil {
			return t.qualifyJob(k, err)
		}
	}
	isFromOlderClient := t.variableUses == nil && t.Checkout == nil && t.file == nil
	if len(p.IDs) == 0 && isFromOlderClient && len(catalog.VariablesOf(v, t.Name)) > 0 {
		t.warnings = append(t.warnings, model.Warning{
			Code:        model.WarnVariablesIgnored,
			Message:     "the server has variables for " + t.Name + ", and this deployment uses none of them",
			Avoid:       "upgrade muster on the machine that deploys",
			Acknowledge: "do nothing",
		})
	}
	return nil
}

// recordValueIDs notes which values a new version has. An app that the target leaves alone may have an earlier one.
func (t *target) recordValueIDs(v View, version *model.ProjectVersion) error {
	if t.Restart != nil {
		inheritOrigin(version, latestVersion(v, t.Name))
		return nil
	}
	present := catalog.VariablesOf(v, t.Name)
	version.ValueIDs = model.Map{}
	if slices.ContainsFunc(version.Apps, func(a model.VersionApp) bool { return t.member(a.Name) == nil }) {
		maps.Copy(version.ValueIDs, latestVersion(v, t.Name).ValueIDs)
	}
	for name, id := range t.valueIDs {
		if t.rollbackOf == 0 && !t.keepsValues && present[name].ValueID != id {
			return model.Errorf(model.Conflict, "the variable %s has changed during this request: repeat it", name)
		}
		version.ValueIDs[name] = id
	}
	t.keepValuesOfSecrets(v, version)
	for _, a := range version.Apps {
		for _, id := range core.Sorted(placeholder.Value.KeysIn(v.Release(a.AppID, a.Release).Env)) {
			project, name := core.VariableOf(v, id)
			if strings.EqualFold(project, t.Name) && present[name].ValueID != id {
				version.ValueIDs[name] = id
			}
		}
	}
	return nil
}

// variableInText matches $NAME and the beginning of ${NAME}.
var variableInText = regexp.MustCompile(`\$\{?(\w+)`)

// keepValuesOfSecrets leaves a variable pending while an app outside of the target has its former value in a secret.
func (t *target) keepValuesOfSecrets(v View, version *model.ProjectVersion) {
	live := latestVersion(v, t.Name)
	if len(live.ValueIDs) == 0 {
		return
	}
	parts, _ := decodeSealed(v, &live) // a deployment must be able to replace an unreadable version
	present := catalog.VariablesOf(v, t.Name)
	for _, a := range version.Apps {
		if t.member(a.Name) != nil {
			continue
		}
		deployedAt := v.Release(a.AppID, a.Release).CreatedAt
		for _, text := range core.ValueOrZero(parts.variableUses[a.Name]).Secrets {
			for _, match := range variableInText.FindAllStringSubmatch(text, -1) {
				name := match[1]
				if live.ValueIDs[name] != "" && present[name].UpdatedAt.After(deployedAt) {
					version.ValueIDs[name] = live.ValueIDs[name]
				}
			}
		}
	}
}

// restoreValueIDs gives a rollback the values of its version, and warns of those that have changed since.
func (t *target) restoreValueIDs(v View, version *model.ProjectVersion) error {
	t.valueIDs = version.ValueIDs
	present := catalog.VariablesOf(v, t.Name)
	var names []string
	for name, id := range version.ValueIDs {
		if core.ValueOrZero(core.SecretValues.Get(v, id)).Lost {
			return model.Errorf(model.Conflict, "the variables of version %d were lost with the encryption key: set "+
				"them again, and deploy its files", version.Number)
		}
		if present[name].ValueID != id {
			names = append(names, name)
		}
	}
	if len(names) > 0 {
		t.warnings = append(t.warnings, model.Warning{
			Code: model.WarnVariablesRestored,
			Message: "until the next deployment, the apps get earlier values of variables on the server: " +
				strings.Join(core.Sorted(names), ", "),
			Avoid:       "deploy the earlier files instead",
			Acknowledge: "do nothing",
		})
	}
	return nil
}

// warnOfKeptVariables tells a user who removes a project for good what is left.
func warnOfKeptVariables(v View, project string, plan *model.ProjectPlan) {
	if names := slices.Sorted(maps.Keys(catalog.VariablesOf(v, project))); len(names) > 0 {
		plan.Warnings = append(plan.Warnings, model.Warning{
			Code:        model.WarnVariablesKept,
			Message:     "the server keeps the variables of " + project + ": " + core.JoinFirst(names, ", "),
			Avoid:       "remove them with muster project env unset " + project + " NAME...",
			Acknowledge: "do nothing",
		})
	}
}
