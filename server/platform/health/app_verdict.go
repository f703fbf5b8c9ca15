package health

import (
	"cmp"
	"fmt"
	"slices"

	"github.com/muster-cloud/muster/model"
	"github.com/muster-cloud/muster/server/base/state"
	"github.com/muster-cloud/muster/server/health/explain"
	"github.com/muster-cloud/muster/server/resources/appstate"
	"github.com/muster-cloud/muster/server/resources/newerdata"
)

// rolledBack is the state of an app that serves its previous release or route, because the new one has failed.
const rolledBack = "ROLLED_BACK"

// AppVerdict judges an app with its replicas and its hosts.
func (e Explainer) AppVerdict(a *model.App) model.Verdict {
	v := e.replicasVerdict(a)
	if code, severity, _ := e.overrunOf(a); code != "" && v.Severity != model.SeverityCritical {
		v.Severity = severity
	}
	isOverdue := e.isInterrupted(a) && state.HasCriticalProblem(e.View, string(a.ID)) // a short interruption has none
	if isOverdue || isLeftStopped(a) {
		v.Severity = model.SeverityCritical
	}
	if v.Severity == model.SeverityOK && len(e.missedSecrets(a)) > 0 {
		v = state.VerdictOf(state.Degraded, model.SeverityWarning)
	}
	return explain.WithOutages(v, e.Facts.SymptomsOf(a.ID))
}

func (e Explainer) replicasVerdict(a *model.App) model.Verdict {
	v := appstate.AppRecordVerdict(a)
	switch a.Status {
	case model.AppStopped, model.AppStopping, model.AppRemoving, model.AppFailed:
		return v
	}
	sick, works := e.sickReplicas(a)
	isDegraded := len(sick) > 0 || a.Status == model.AppDegraded
	isSettled := v.Severity == model.SeverityOK || v.Severity == model.SeverityIdle
	switch {
	case isDegraded && works == 0 && a.Replicas > 0 && e.hasServed(a):
		return e.absenceVerdict(a, sick)
	case a.Status == model.AppPaused:
	case isDegraded:
		return state.VerdictOf(state.Degraded, model.SeverityWarning)
	case a.CurrentRelease == 0 && a.ReasonCode().LacksRoom() && e.isInterrupted(a): // no deadline ends this after an undo
		return state.VerdictOf(state.Down, model.SeverityCritical)
	case isSettled && (e.failedRelease(a) != nil || hasFailedRoute(a)):
		return state.VerdictOf(rolledBack, model.SeverityWarning)
	}
	return v
}

// absenceVerdict judges an app of which no replica is known to work. Replicas outlive their agent, unless they need a
// lease, so only the ingresses can tell whether one on a silent node serves.
func (e Explainer) absenceVerdict(a *model.App, sick []*model.Service) model.Verdict {
	v := state.VerdictOf(state.Down, model.SeverityCritical)
	isOutage := func(s state.Symptom) bool { return explain.FailsVisitors(s) && s.Severity == model.SeverityCritical }
	if slices.ContainsFunc(e.Facts.SymptomsOf(a.ID), isOutage) {
		return v
	}
	for _, s := range sick {
		i := e.View.AnyInstance(s.InstanceID)
		if e.ServiceVerdict(s).State == explain.Unstable {
			v.State = explain.Unstable
		}
		if e.ServiceVerdict(s).State != explain.Unreachable || s.Status != model.ServiceRunning || i.Lease > 0 {
			continue
		}
		v.State = explain.Unreachable
		servedAt, silentSince := e.platform.ServedAt(a), e.View.NodeByUID(i.NodeUID).StatusSince
		if servedAt.After(silentSince) && e.Now.Sub(servedAt) < explain.ServedFor {
			v.Severity = model.SeverityWarning
		}
	}
	return v
}

// stillServes reports whether visitors get answers from an app whose nodes are silent.
func (e Explainer) stillServes(a *model.App) bool {
	return e.replicasVerdict(a) == state.VerdictOf(explain.Unreachable, model.SeverityWarning)
}

// sickReplicas returns the replicas that should run and have a problem, and the number of serving replicas.
func (e Explainer) sickReplicas(a *model.App) (sick []*model.Service, works int) {
	for s := range e.View.ReplicasOf(a.ID) {
		if s.Gone() || s.Desired != model.WantRunning {
			continue
		}
		severity := e.ServiceVerdict(s).Severity
		if severity.IsProblem() {
			sick = append(sick, s)
		}
		if s.Replica.Serving && s.Status == model.ServiceRunning && severity != model.SeverityCritical {
			works++
		}
	}
	return sick, works
}

// failedRelease returns the latest release of an app if it has failed, and nothing was deployed since.
func (e Explainer) failedRelease(a *model.App) *model.Release {
	return appstate.UnresolvedFailure(e.View, a)
}

// isInterrupted reports whether an app that has served is being updated, started or moved, and has no ready replica.
// An undo has no deadline, so its apps count even if they have never served.
func (e Explainer) isInterrupted(a *model.App) bool {
	isOneShot := a.Member != nil && a.Member.OneShot
	if a.Status != model.AppDeploying || isOneShot {
		return false
	}
	return a.Replicas > 0 && a.ReadyReplicas == 0 && (e.hasServed(a) || newerdata.AwaitsUndo(e.View, a))
}

// hasServed reports whether a rollout of an app has ever completed. During an undo, it has no current release.
func (e Explainer) hasServed(a *model.App) bool {
	isReplaced := func(r *model.Release) bool { return r.Status == model.ReleaseReplaced }
	return a.CurrentRelease > 0 || slices.ContainsFunc(appstate.Releases(e.View, a.ID), isReplaced)
}

// AppReason says why an app has the verdict, or returns "" if that is no problem.
//
// The app's statusReason comes last, because it follows the records alone. Between two crashes of a replica, it says
// only that the replica is not ready yet.
func (e Explainer) AppReason(app *model.App, verdict model.Verdict) string {
	if !verdict.Severity.IsProblem() {
		return ""
	}
	sick, _ := e.sickReplicas(app)
	if at := slices.IndexFunc(sick, e.KeepsCrashing); at >= 0 && sick[at].Status == model.ServiceRunning {
		return e.reasonOfReplica(sick[at])
	}
	if verdict.Outage != "" {
		return verdict.Outage
	}
	if len(sick) > 0 && app.Status == model.AppRunning {
		return e.reasonOfReplica(sick[0])
	}
	if secrets := e.missedSecrets(app); len(secrets) > 0 && app.Status == model.AppRunning {
		return describeMissedSecrets(app, secrets)
	}
	return cmp.Or(app.StatusReason, "it is "+verdict.State)
}

// reasonOfReplica returns the reason of an app whose severity follows from one of its replicas.
func (e Explainer) reasonOfReplica(replica *model.Service) string {
	verdict := e.ServiceVerdict(replica)
	return fmt.Sprintf("%s is %s: %s", replica.Name, verdict.State, e.RateService(replica, verdict).Reason)
}

func (e Explainer) summarizeApp(a *model.App) *model.Summary {
	o := &model.Summary{
		Verdict: e.AppVerdict(a), Kind: model.KindApp, ID: string(a.ID), Name: model.AppPath(a.Project, a.Name),
		Reason: a.StatusReason, Release: cmp.Or(a.TargetRelease, a.LatestRelease), Ready: a.ReadyReplicas,
		Count: a.Replicas,
	}
	o.Reason = cmp.Or(e.AppReason(a, o.Verdict), o.Reason)
	if release := appstate.Release(e.View, a.ID, o.Release); release != nil {
		o.Image = release.Spec.Image
	}
	return o
}
