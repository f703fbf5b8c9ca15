package appstate

import (
	"github.com/muster-cloud/muster/model"
	"github.com/muster-cloud/muster/server/base/state"
)

// AppRecordVerdict judges the record of an app.
func AppRecordVerdict(a *model.App) model.Verdict {
	switch a.Status {
	case model.AppStopped:
		return state.VerdictOf(a.Status, model.SeverityIdle)
	case model.AppStopping, model.AppRemoving:
		return state.VerdictOf(a.Status, model.SeverityBusy)
	case model.AppFailed:
		return state.VerdictOf(a.Status, model.SeverityCritical)
	}
	switch {
	case a.Status == model.AppDegraded && a.ReadyReplicas == 0:
		return state.VerdictOf(state.Down, model.SeverityCritical)
	case a.Status == model.AppDegraded, a.Status == model.AppPaused:
		return state.VerdictOf(a.Status, model.SeverityWarning)
	case a.WaitingReplicas > 0:
		return state.VerdictOf("WAITING", model.SeverityWarning)
	case a.Status == model.AppDeploying:
		return state.VerdictOf(a.Status, model.SeverityBusy)
	case a.Status == model.AppCompleted:
		return state.VerdictOf(a.Status, model.SeverityIdle)
	case a.Replicas == 0:
		return state.VerdictOf("IDLE", model.SeverityIdle)
	}
	return state.VerdictOf(a.Status, model.SeverityOK)
}

// ProjectRecordVerdict judges the record of a project. One whose apps were deployed one by one has no status, and is
// IDLE.
func ProjectRecordVerdict(p *model.Project) model.Verdict {
	applied := p.Applied
	if applied == nil {
		return state.VerdictOf("EMPTY", model.SeverityIdle)
	}
	switch applied.Status {
	case model.ProjectFailed:
		return state.VerdictOf(applied.Status, model.SeverityCritical)
	case model.ProjectDeploying, model.ProjectRemoving:
		return state.VerdictOf(applied.Status, model.SeverityBusy)
	case model.ProjectDegraded:
		if applied.Verdict.Is(model.VersionBroken) {
			return state.VerdictOf(applied.Status, model.SeverityCritical)
		}
		return state.VerdictOf(applied.Status, model.SeverityWarning)
	case model.ProjectRunning:
		if WaitsOnPage(applied) {
			return state.VerdictOf(state.Checking, model.SeverityBusy)
		}
		return state.VerdictOf(applied.Status, model.SeverityOK)
	}
	return state.VerdictOf(applied.Status, model.SeverityIdle)
}

// WaitsOnPage reports whether the verdict on a project's latest version waits for a page that does not work yet.
// It is false for a version that has failed, because that is no longer starting.
func WaitsOnPage(applied *model.AppliedProject) bool {
	if applied == nil || applied.Status == model.ProjectFailed {
		return false
	}
	return applied.Verdict.Is(model.VersionPending) && applied.Verdict.Reason != ""
}
