package versions

import (
	"cmp"
	"context"
	"maps"
	"slices"

	"github.com/muster-cloud/muster/model"
	"github.com/muster-cloud/muster/server/base"
	"github.com/muster-cloud/muster/server/platform/updates/history"
	"github.com/muster-cloud/muster/server/platform/updates/plans"
	"github.com/muster-cloud/muster/server/resources/appstate"
	"github.com/muster-cloud/muster/server/resources/catalog"
)

// Variables returns the variables of a project without their values. The project need not exist.
func (r *Area) Variables(ctx context.Context, project string) (*model.ProjectVariables, error) {
	pasted, err := r.PastedVariables(ctx, project, 0) // checks the caller
	if err := cmp.Or(err, model.CheckProjectName("project", project)); err != nil {
		return nil, err
	}
	v := r.core.View()
	all, latest := catalog.VariablesOf(v, project), history.Latest(v, project)
	out := &model.ProjectVariables{Variables: []model.ProjectVariable{}, Pasted: []string{}}
	for _, name := range slices.Sorted(maps.Keys(all)) {
		o := all[name]
		o.Status = variableStatus(v, o, latest)
		out.Variables = append(out.Variables, o.ProjectVariable)
	}
	for _, name := range slices.Sorted(maps.Keys(pasted)) {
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

// PastedVariables returns the variables that a pasted file reads if it is given none. These are the variables of a
// version, where 0 means the latest. If that version is gone or was not pasted, they are those that a removal has kept.
func (r *Area) PastedVariables(ctx context.Context, project string, number int) (map[string]string, error) {
	file, err := r.FileOf(ctx, project, number) // checks the caller
	if err != nil {
		return nil, err
	}
	if file == nil {
		return catalog.KeptPastedVariables(r.core.View(), project), nil
	}
	return file.Variables, nil
}

// keepPastedVariables lets the pasted variables of a project outlast the removal of its versions.
func (r *Area) keepPastedVariables(v View, w *Writes, project string) error {
	return catalog.KeepPastedVariables(v, w, project, newestPastedVariables(v, project), r.core.Opts.Now())
}

// keptVariableNames returns the sorted names of all variables that outlast the removal of a project.
func keptVariableNames(v View, project string) []string {
	names := slices.Collect(maps.Keys(catalog.AllVariablesOf(v, project)))
	names = slices.AppendSeq(names, maps.Keys(newestPastedVariables(v, project)))
	slices.Sort(names)
	return slices.Compact(names)
}

// newestPastedVariables returns the variables of the newest version that was pasted, or nil.
func newestPastedVariables(v View, project string) map[string]string {
	for _, version := range appstate.VersionsOf(v, project) {
		parts, _ := history.Decode(v, version) // an unreadable version must not prevent the removal
		if parts.File != nil {
			return parts.File.Variables
		}
	}
	return nil
}

// DifferingVariables returns the sorted names of the stored variables whose model.VariableChecksum is not the given
// one. That confirms a guessed value, as setting it does, so only callers who may set variables can be allowed.
func (r *Area) DifferingVariables(ctx context.Context, project string, checksums model.Map) ([]string, error) {
	if err := cmp.Or(base.RequireProject(ctx, project), model.CheckProjectName("project", project)); err != nil {
		return nil, err
	}
	v := r.core.View()
	names := []string{}
	for name, o := range catalog.VariablesOf(v, project) {
		given, isGiven := checksums[name]
		value, isStored := base.LoadSecret(v, o.ValueID)
		if isGiven && isStored && given != model.VariableChecksum(string(value)) {
			names = append(names, name)
		}
	}
	slices.Sort(names)
	return names, nil
}

func variableStatus(v View, o catalog.Variable, latest model.ProjectVersion) model.ProjectVariableStatus {
	_, found := base.LoadSecret(v, o.ValueID)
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

// Substitute replaces the variables of a text, as Compose does.
type Substitute = plans.Substitute

// ApplyVariables makes a version with the live files of a project and the present values of its variables. CONFLICT: the
// result would depend on a file, or the last version has failed.
func (r *Area) ApplyVariables(
	ctx context.Context, in model.ApplyProjectVariablesInput, substitute Substitute,
) (*model.ProjectPlan, int64, error) {
	request := r.core.NewRequest(model.PrincipalOf(ctx), in.RequestID, []any{"applyProjectVariables", in})
	return r.commitTarget(ctx, request, func() (*plans.Target, error) {
		return r.plans.VariablesTarget(ctx, in, substitute)
	})
}
