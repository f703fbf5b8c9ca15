package volumes

import (
	"strings"

	"github.com/muster-cloud/muster/model"
	"github.com/muster-cloud/muster/registry/internal/core"
	"github.com/muster-cloud/muster/registry/internal/state"
)

func appliedOf(v View, project string) model.AppliedProject {
	v.Scope = state.Scope{}
	return core.ValueOrZero(core.ValueOrZero(state.Projects.Get(v, strings.ToLower(project))).Applied)
}

// PendingUndoPoint returns the backup for which the rollouts of a project wait, or nil.
func PendingUndoPoint(v View, project string) *model.UndoPoint {
	if points := appliedOf(v, project).UndoPoints; len(points) > 0 && points[0].Status == model.JobRunning {
		return &points[0]
	}
	return nil
}

// RunningUndo returns the rollback with data of a project, unless it has ended.
func RunningUndo(v View, project string) *model.ProjectUndo {
	if u := appliedOf(v, project).Undo; u != nil && u.EndedAt == nil {
		return u
	}
	return nil
}

// IsStoppedByUndo reports whether nothing of a project may start, because its code and data may not match.
func IsStoppedByUndo(v View, project string) bool {
	u := RunningUndo(v, project)
	return u != nil && u.Status != model.UndoDownloading
}

// CheckNoUndo refuses to change a project during its rollback with data.
func CheckNoUndo(v View, project string) error {
	u := RunningUndo(v, project)
	if u == nil {
		return nil
	}
	advice := "wait for that"
	if u.Status != model.UndoSwitching {
		advice += ", or run muster volume cancel " + u.Jobs[0]
	}
	return model.Errorf(model.Conflict, "%s is returning to version %d with its data: %s", project, u.Version, advice)
}
