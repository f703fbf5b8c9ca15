package state

import (
	"strings"

	"github.com/muster-cloud/muster/model"
)

// Copies has the projects that are copies, by their names in lower case.
const Copies = Kind[model.ProjectCopy](model.KindProjectCopy)

// CopyNamed returns the copy that a project is, or nil, whatever the scope of the view.
func CopyNamed(v View, project string) *model.ProjectCopy {
	v.Scope = Scope{}
	return Copies.Get(v, strings.ToLower(project))
}
