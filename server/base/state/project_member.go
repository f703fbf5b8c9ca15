package state

import (
	"cmp"
	"iter"
	"slices"
	"strings"

	"github.com/muster-cloud/muster/model"
)

// A plain instance or service belongs to no owner. It stores its project, unless that is the default one.

const projectTrait = "project "

// ProjectOf returns the project of an instance in lower case. It ignores the scope.
func ProjectOf(v View, i *model.Instance) string {
	if i.Project != "" || i.OwnerPath() != "" {
		return i.ProjectName()
	}
	for _, s := range v.ServicesOf(i.ID) { // earlier versions stored no path
		if owner := ownerOfReplica(v, s); owner != nil {
			return strings.ToLower(owner.Project)
		}
	}
	return model.DefaultProject
}

func ownerOfReplica(v View, s *model.Service) *Owner {
	if s.Replica == nil {
		return nil
	}
	return tableOwner.get(v, byID, s.Owner())
}

// ProjectOfService returns the project of a service in lower case, or "" if its instance is gone. It ignores the scope.
func ProjectOfService(v View, s *model.Service) string {
	if s.External != nil {
		return cmp.Or(s.External.Project, model.DefaultProject)
	}
	if owner := ownerOfReplica(v, s); owner != nil {
		return strings.ToLower(owner.Project)
	}
	if i := v.AnyInstance(s.InstanceID); i != nil {
		return ProjectOf(v, i)
	}
	return ""
}

// StoredProjectOf returns the project that a service or its instance stores. That is "" in the default project, and in
// the instance of an owner.
func StoredProjectOf(v View, s *model.Service) string {
	if s.External != nil {
		return s.External.Project
	}
	if i := v.AnyInstance(s.InstanceID); i != nil {
		return i.Project
	}
	return ""
}

func plainProjectKey(i *model.Instance) string {
	if i.Status == model.Terminated {
		return ""
	}
	return i.Project
}

// PlainInstancesIn walks the plain instances of a project other than the default one, without the terminated ones. It
// ignores the scope.
func PlainInstancesIn(v View, project string) iter.Seq[*model.Instance] {
	all := tableInstance.all(v, byProject, project)
	return Where(all, func(i *model.Instance) bool { return i.Project == project })
}

// ExternalServicesIn does the same as PlainInstancesIn for external services.
func ExternalServicesIn(v View, project string) iter.Seq[*model.Service] {
	return tableService.all(v, byTrait, projectTrait+project)
}

// HasPlainObjects reports whether PlainInstancesIn or ExternalServicesIn finds anything.
func HasPlainObjects(v View, project string) bool {
	if project == "" || project == model.DefaultProject {
		return false
	}
	return tableInstance.get(v, byProject, project) != nil || tableService.get(v, byTrait, projectTrait+project) != nil
}

// ProjectsWithPlainObjects returns the projects of the scope for which HasPlainObjects holds, in any order.
func ProjectsWithPlainObjects(v View) (names []string) {
	for i := range tableInstance.all(v, byProject) {
		names = append(names, i.Project)
	}
	index := tableService.index(v, byTrait)
	for s := range tableService.ascend(v, index, projectTrait, projectTrait) {
		names = append(names, s.External.Project)
	}
	return slices.DeleteFunc(slices.Compact(names), func(name string) bool { return !v.Scope.SeesProject(name) })
}

// IsNewProject reports whether a name in lower case is that of no project yet. It ignores the scope.
func IsNewProject(v View, name string) bool {
	whole := v.Unrestricted()
	isKnown := name == model.DefaultProject || Projects.Get(whole, name) != nil
	return !isKnown && !HasOwners(whole, name) && !HasPlainObjects(whole, name)
}

// Placing returns the view in which to choose nodes, addresses and ports for the caller. Projects share those, so the
// choice has to see all of them.
func (v View) Placing() View {
	if v.Scope.Project() != "" {
		return v.Unrestricted()
	}
	return v
}
