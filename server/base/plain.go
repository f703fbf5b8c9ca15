package base

import (
	"cmp"
	"context"

	"github.com/muster-cloud/muster/model"
	"github.com/muster-cloud/muster/server/base/state"
)

// RequestedProject returns the project of a request about plain instances or services, as those store it: the given one,
// or else that of the caller's key, and "" for the default project. FORBIDDEN: the key is not valid for all of it.
func RequestedProject(ctx context.Context, given string) (string, error) {
	own := state.ScopeOf(ctx).Project()
	name := cmp.Or(model.ProjectName(given), own, model.DefaultProject)
	if name == model.DefaultProject && own == "" {
		return "", nil
	}
	return name, cmp.Or(model.CheckProjectName("project", name), RequireProject(ctx, name))
}

// AdmitToProject prepares a project, as RequestedProject returns it, for a new plain instance or service. The first object
// of a project closes it, so that no other project reaches a database before somebody has thought of that. CONFLICT:
// the project is a copy, or a server could not store the object.
func (r *Core) AdmitToProject(v View, w *Writes, project string) error {
	if project == "" {
		return nil
	}
	if original, _ := state.ParentOf(v.Unrestricted(), project); original != "" {
		return model.Errorf(model.Conflict,
			"%s is a copy, which has only the apps and jobs of its original: choose another project", project)
	}
	if err := r.RequireFormat(FormatTeams, "an instance or a service in a project"); err != nil {
		return err
	}
	if !state.IsNewProject(v, project) {
		return nil
	}
	closed := OpenProject(project)
	closed.Closed = true
	return Projects.Put(w, project, closed, nil, "it is new")
}
