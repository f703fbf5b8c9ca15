package appstate

import (
	"slices"
	"strings"

	"github.com/muster-cloud/muster/model"
	"github.com/muster-cloud/muster/server/base/state"
)

// Copies has the projects that are copies, by their names in lower case.
const Copies = state.Kind[model.ProjectCopy](model.KindProjectCopy)

// CopyNamed returns the copy that a project is, or nil, whatever the scope of the view.
func CopyNamed(v View, project string) *model.ProjectCopy {
	return Copies.Get(v.Unrestricted(), strings.ToLower(project))
}

// HasCopies reports whether the view has a copy.
func HasCopies(v View) bool {
	for range Copies.From(v, "") {
		return true
	}
	return false
}

// CopyAt returns the copy that has PROJECT/NAME, or nil.
func CopyAt(v View, path string) *model.ProjectCopy {
	if project, _, qualified := strings.Cut(path, "/"); qualified {
		return CopyNamed(v, project)
	}
	return nil
}

// CopyWithVolume returns the copy that has created a volume, or nil.
func CopyWithVolume(v View, name string) *model.ProjectCopy {
	project, _, _ := strings.Cut(name, ".")
	if o := CopyNamed(v, project); o != nil && ListsVolume(o, name) {
		return o
	}
	return nil
}

// ListsVolume reports whether a copy has created or borrowed a volume.
func ListsVolume(o *model.ProjectCopy, name string) bool {
	return slices.ContainsFunc(o.Volumes, func(own model.CopiedVolume) bool { return own.Name == name })
}

// RecordFormerCopy follows the last changes of a copy, if a user has requested it or its original has a key.
func RecordFormerCopy(w *Writes, o *model.ProjectCopy, reason string) {
	w.Require(func(v View, w *Writes) error {
		isOfOriginal := func(k *model.AccessKey) bool { return k.Scope.Project == o.CopyOf }
		if o.Purpose != model.CopyRequested && !slices.ContainsFunc(slices.Collect(v.Keys()), isOfOriginal) {
			return nil
		}
		return state.RecordFormerChild(v, w, o.CopyOf, state.FormerChild{Name: o.Name, CreatedAt: o.CreatedAt}, reason)
	})
}
