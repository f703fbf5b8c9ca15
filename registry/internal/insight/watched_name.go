package insight

import (
	"slices"
	"strings"

	"github.com/muster-cloud/muster/model"
	"github.com/muster-cloud/muster/registry/internal/explain"
)

// watchedName is an instance or a service in the filter of a subscription. An id matches that object. A name matches
// each object that has it, at any time. The zero value matches all.
type watchedName struct {
	given         string
	project, name string // of [PROJECT/]NAME; both are empty if an object has that id
}

func newWatchedName(given string, isID bool) watchedName {
	if isID {
		return watchedName{given: given}
	}
	if project, name, found := strings.Cut(given, "/"); found {
		return watchedName{given, strings.ToLower(project), name}
	}
	return watchedName{given: given, name: given}
}

func watchInstance(v View, given *model.InstanceID) watchedName {
	if given == nil {
		return watchedName{}
	}
	return newWatchedName(string(*given), v.Instance(*given) != nil)
}

func watchService(v View, given *model.ServiceID) watchedName {
	if given == nil {
		return watchedName{}
	}
	return newWatchedName(string(*given), v.Service(*given) != nil)
}

func (w watchedName) isSet() bool { return w.given != "" }

func (w watchedName) matches(id, name, appPath string) bool {
	if !w.isSet() || w.given == id {
		return true
	}
	isInProject := w.project == "" || w.project == explain.ProjectOfPath(appPath)
	return w.name != "" && w.name == name && isInProject
}

func (w watchedName) matchesInstance(i *model.Instance) bool {
	return w.matches(string(i.ID), i.Name, i.AppPath)
}

// instances returns the matching instances, also terminated ones.
func (w watchedName) instances(v View) []*model.Instance {
	if i := v.Instance(model.InstanceID(w.given)); i != nil {
		return []*model.Instance{i}
	}
	isOther := func(i *model.Instance) bool { return !w.matchesInstance(i) }
	return slices.DeleteFunc(slices.Collect(v.InstancesNamed(w.name)), isOther)
}

// services returns the matching services, also removed ones.
func (w watchedName) services(v View) []*model.Service {
	if s := v.Service(model.ServiceID(w.given)); s != nil {
		return []*model.Service{s}
	}
	isOther := func(s *model.Service) bool { return !w.matches(string(s.ID), s.Name, instanceOf(v, s).AppPath) }
	return slices.DeleteFunc(slices.Collect(v.ServicesNamed(w.name)), isOther)
}

// instanceOf returns the instance of a service. Of one that was deleted, only the id is known.
func instanceOf(v View, s *model.Service) *model.Instance {
	if i := v.AnyInstance(s.InstanceID); i != nil {
		return i
	}
	return &model.Instance{ID: s.InstanceID}
}
