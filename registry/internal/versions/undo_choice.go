package versions

import (
	"fmt"
	"slices"
	"time"

	"github.com/muster-cloud/muster/model"
	"github.com/muster-cloud/muster/registry/internal/core"
)

func usablePoints(all []model.UndoPoint) []model.UndoPoint {
	return slices.DeleteFunc(slices.Clone(all), func(p model.UndoPoint) bool { return p.Status != model.JobSucceeded })
}

// firstAttempt returns the index of the point from before the first attempt of the last update; -1 if it has expired.
func firstAttempt(points []model.UndoPoint) int {
	return slices.IndexFunc(points, func(p model.UndoPoint) bool { return !p.Retry })
}

// isRetry reports whether the last update of a project has failed or was rolled back, so that its data may be migrated
// for a version that does not run.
func isRetry(v View, project string) bool {
	points := usablePoints(appliedOf(v, project).UndoPoints)
	first := firstAttempt(points)
	if first < 0 || points[0].Undone {
		return false
	}
	attempt := core.ValueOrZero(core.ProjectVersions.Get(v, core.VersionKey(project, points[first].Before)))
	for _, version := range core.VersionsOf(v, project) {
		if version.Number >= points[0].Before && (version.Completed || version.RollbackOf > 0) {
			return (version.RollbackOf > 0 || !attempt.Completed) && returnsTo(v, version, points[first].Version)
		}
	}
	return true
}

// returnsTo reports whether a version is a rollback to another or beyond it, or has the same releases.
func returnsTo(v View, version *model.ProjectVersion, number int) bool {
	other := core.ValueOrZero(core.ProjectVersions.Get(v, core.VersionKey(version.Project, number)))
	same := func(a, b model.VersionApp) bool {
		return v.Release(a.AppID, a.Release).SameReplicas(v.Release(b.AppID, b.Release))
	}
	return version.RollbackOf > 0 && version.RollbackOf <= number || slices.EqualFunc(version.Apps, other.Apps, same)
}

// defaultPoint returns the point from before the last update. It returns nil if that has none or was undone: an older
// point would set more writes aside than its user expects.
func defaultPoint(v View, project string, all []model.UndoPoint) *model.UndoPoint {
	points := usablePoints(all)
	first := firstAttempt(points)
	if first < 0 || points[0].Undone {
		return nil
	}
	replaced := false
	for _, version := range core.VersionsOf(v, project) {
		if version.Number < points[0].Before || version.RollbackOf > 0 {
			continue
		}
		if replaced && version.Completed {
			return nil
		}
		replaced = true
	}
	return &points[first]
}

// choosePoint returns the point of a rollback with data. The version 0 asks for the default.
func choosePoint(v View, project string, version int) (*model.UndoPoint, error) {
	applied := appliedOf(v, project)
	if applied.Version == 0 {
		return nil, notApplied(project)
	}
	usual := defaultPoint(v, project, applied.UndoPoints)
	if usual != nil && (version == 0 || version == usual.Version) {
		return usual, nil
	}
	var choices []string
	seen := map[int]bool{}
	for _, point := range slices.Backward(usablePoints(applied.UndoPoints)) { // later ones follow failed attempts
		if point.Version == version {
			return &point, nil
		}
		if !seen[point.Version] {
			choices = slices.Insert(choices, 0, describePoint(point))
		}
		seen[point.Version] = true
	}
	if len(choices) == 0 {
		return nil, model.Errorf(model.Conflict, "%s has no backup from before an update of the last 7 days: these "+
			"are made after muster backup setup, or by muster up --backup. For others, see muster volume restore",
			project)
	}
	lack := "from before its last change"
	if version != 0 {
		lack = fmt.Sprint("of version ", version)
	}
	return nil, model.Errorf(model.Conflict, "%s has no backup %s: choose %s", project, lack,
		core.JoinFirst(choices, ", or "))
}

func describePoint(point model.UndoPoint) string {
	return fmt.Sprintf("--to %d for the data of %s", point.Version, point.DataAt.UTC().Format(time.RFC3339))
}

// warnOfLaterPoint tells a user who goes back over several attempts that fewer writes could be set aside.
func warnOfLaterPoint(all []model.UndoPoint, chosen *model.UndoPoint) []model.Warning {
	newest := usablePoints(all)[0]
	if newest.Before == chosen.Before || !newest.Retry || newest.Undone {
		return nil
	}
	avoid := "choose " + describePoint(newest)
	if newest.Version == chosen.Version {
		avoid = "roll back without data, and use muster volume restore"
	}
	return []model.Warning{{
		Code: model.WarnLaterUndoPoint,
		Message: fmt.Sprintf("the backup of %s is newer, but may have the changes of version %d",
			newest.DataAt.UTC().Format(time.RFC3339), chosen.Before),
		Avoid:       avoid,
		Acknowledge: "do nothing",
	}}
}
