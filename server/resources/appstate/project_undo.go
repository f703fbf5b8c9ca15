package appstate

import (
	"iter"
	"maps"
	"slices"

	"github.com/muster-cloud/muster/model"
	"github.com/muster-cloud/muster/server/base/state"
)

// PendingPoint is the name for UndoPoints that no volume or value has.
const PendingPoint = "*"

// PointOfStart returns the backup before a start as a point without versions. It holds up rollouts and retains its
// backups as an undo point does.
func PointOfStart(b *model.StartBackup) model.UndoPoint {
	return model.UndoPoint{
		Status:    b.Status,
		ExpiresAt: b.ExpiresAt,
		Jobs:      b.Jobs,
		Backups:   b.Backups,
	}
}

func pinningPoints(applied *model.AppliedProject) []model.UndoPoint {
	if applied.StartBackup == nil {
		return applied.UndoPoints
	}
	return append(slices.Clone(applied.UndoPoints), PointOfStart(applied.StartBackup))
}

func pinnedNames(applied *model.AppliedProject) (names []string) {
	for _, point := range pinningPoints(applied) {
		names = slices.AppendSeq(names, maps.Keys(point.Backups))
		names = slices.AppendSeq(names, maps.Values(point.Secrets))
		if len(point.Jobs) > 0 {
			names = append(names, PendingPoint)
		}
	}
	slices.Sort(names)
	return slices.Compact(names)
}

// UndoPoints walks the undo points of the projects that have one with a volume or the id of a secret's value. The name
// PendingPoint selects those with a backup in progress.
func UndoPoints(v View, name string) iter.Seq[model.UndoPoint] {
	whole := v.Unrestricted()
	return func(yield func(model.UndoPoint) bool) {
		for _, p := range state.Projects.Tagged(whole, PinsForUndo.Is(name)) {
			for _, point := range pinningPoints(p.Applied) {
				if !yield(point) {
					return
				}
			}
		}
	}
}

// PinsVersion reports whether a project retains an earlier version with its images, whatever its age.
func PinsVersion(applied *model.AppliedProject, number int) bool {
	return applied.FormerVersion == number || slices.Contains(slices.Collect(maps.Values(applied.KeptVersions)), number) ||
		slices.ContainsFunc(applied.UndoPoints, func(point model.UndoPoint) bool { return point.Version == number })
}
