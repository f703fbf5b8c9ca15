package state

import (
	"iter"
	"slices"

	"github.com/muster-cloud/muster/model"
)

// UndoPoints walks the undo points of all projects.
func UndoPoints(v View) iter.Seq[model.UndoPoint] {
	v.Scope = Scope{}
	return func(yield func(model.UndoPoint) bool) {
		for _, p := range Projects.From(v, "") {
			if p.Applied == nil {
				continue
			}
			for _, point := range p.Applied.UndoPoints {
				if !yield(point) {
					return
				}
			}
		}
	}
}

// PinsVersion reports whether a project retains an earlier version with its images, whatever its age.
func PinsVersion(applied *model.AppliedProject, number int) bool {
	return applied.FormerVersion == number ||
		slices.ContainsFunc(applied.UndoPoints, func(point model.UndoPoint) bool { return point.Version == number })
}
