package state

import (
	"cmp"
	"iter"
	"strings"

	"github.com/muster-cloud/muster/model"
)

// givenName returns the name of an instance, or "" if that is only its id.
func givenName(i *model.Instance) string {
	if i.Name == string(i.ID) {
		return ""
	}
	return i.Name
}

// InstancesNamed walks the instances of a name in order of their number, except one whose name is its id.
func (v View) InstancesNamed(name string) iter.Seq[*model.Instance] {
	return v.seen(named(v, tableInstance, name, givenName))
}

// ServicesNamed walks the services of a name in order of their number.
func (v View) ServicesNamed(name string) iter.Seq[*model.Service] {
	return Where(named(v, tableService, name, serviceName), v.SeesService)
}

// InstancesCalled walks the instances that a person means by [PROJECT/]NAME, in order of their number.
func (v View) InstancesCalled(given string) iter.Seq[*model.Instance] {
	project, name := splitProject(given)
	return Where(v.InstancesNamed(name), func(i *model.Instance) bool { return v.isMeant(i, project) })
}

// ServicesCalled walks the services that a person means by [PROJECT/]NAME, in order of their number.
func (v View) ServicesCalled(given string) iter.Seq[*model.Service] {
	_, name := splitProject(given)
	return v.WhereCalled(given, v.ServicesNamed(name))
}

// WhereCalled drops the services that are not in the project that a person means by [PROJECT/]NAME.
func (v View) WhereCalled(given string, all iter.Seq[*model.Service]) iter.Seq[*model.Service] {
	project, _ := splitProject(given)
	return Where(all, func(s *model.Service) bool {
		i := v.AnyInstance(s.InstanceID)
		if i == nil {
			return v.Scope.means(project, StoredProjectOf(v, s))
		}
		isInOwnersInstance := s.Replica == nil && i.OwnerPath() != ""
		return v.isMeant(i, project) && (project == "" || !isInOwnersInstance)
	})
}

func (v View) isMeant(i *model.Instance, project string) bool {
	if project == "" || i.Project != "" {
		return v.Scope.means(project, i.Project)
	}
	for _, s := range v.ServicesOf(i.ID) {
		if s.Replica != nil {
			owner := v.Owner(s.Owner())
			return owner != nil && owner.Project == project
		}
	}
	return i.OwnerPath() == "" && v.Scope.means(project, "") // the run of a job must not hide that job
}

// means reports whether a name with a project, or a bare name if that is empty, reaches an object with a stored project.
func (s Scope) means(given, stored string) bool {
	if given == "" {
		return ReachesByBareName(s.Project(), stored)
	}
	return strings.EqualFold(given, cmp.Or(stored, model.DefaultProject))
}

// ReachesByBareName reports whether a key with a project, which may be empty, finds an object with a stored project by a
// bare name. It never finds a plain object of another project, or a team could attract the requests of an operator's
// script.
func ReachesByBareName(ofKey, stored string) bool { return stored == "" || stored == ofKey }

// splitProject splits PROJECT/NAME. The project of a bare name is empty.
func splitProject(given string) (project, name string) {
	if project, name, ok := strings.Cut(given, "/"); ok && project != "" {
		return project, name
	}
	return "", given
}

// BareName returns the name in [PROJECT/]NAME.
func BareName(given string) string {
	_, name := splitProject(given)
	return name
}

// ServicesFromName walks the services of the scope in order of their names, from a name on.
func ServicesFromName(v View, name string) iter.Seq[*model.Service] {
	return Where(tableService.from(v, byName, name), v.SeesService)
}

// KeysNamed walks the access keys of a name in order of their number.
func (v View) KeysNamed(name string) iter.Seq[*model.AccessKey] {
	return named(v, tableKey, name, keyName)
}

func serviceName(s *model.Service) string { return s.Name }

func keyName(k *model.AccessKey) string { return k.Name }

// named compares the names again, because keys match by prefix: an empty text, or one with a zero byte, would find
// other rows.
func named[T any](v View, t table[T], name string, nameOf func(*T) string) iter.Seq[*T] {
	return Where(t.all(v, byName, name), func(row *T) bool { return nameOf(row) == name })
}
