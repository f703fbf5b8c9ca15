package health

import (
	"slices"
	"strings"

	"github.com/muster-cloud/muster/model"
	"github.com/muster-cloud/muster/server/base/state"
	"github.com/muster-cloud/muster/server/health/explain"
	"github.com/muster-cloud/muster/server/resources/appstate"
	"github.com/muster-cloud/muster/server/resources/newerdata"
)

// explainChangedData adds newerdata.Describe for an app, and reports whether that applies.
func (w answer) explainChangedData(a *model.App) bool {
	if len(newerdata.FindWriters(w.View, a, false)) == 0 { // first, because the verdicts of all apps are costly
		return false
	}
	serves := w.isServedBesideFailure(a)
	writers := newerdata.FindWriters(w.View, a, serves)
	if len(writers) == 0 {
		return false
	}
	// The reason of a failed release says the same about itself.
	isUntold := func(writer *model.App) bool {
		failed := w.failedRelease(writer)
		return !appstate.HasFailedWithData(w.View, failed) || !w.HasSaid(failed.StatusReason)
	}
	if text := newerdata.DescribeWriters(writers); slices.ContainsFunc(writers, isUntold) && !w.HasSaid(text) {
		w.AddReason("%s", text)
	}
	remedy := newerdata.AdviseOnWriters(w.View, a, serves)
	if !serves { // the previous release of one app cannot help, because the data stays
		w.Remedies = slices.DeleteFunc(w.Remedies, func(r *model.Remedy) bool {
			return r.Command == remedy.Command || r.Command == "muster app rollback "+model.AppPath(a.Project, a.Name)
		})
	}
	isImplied := serves && w.Kind == model.KindApp && w.failedRelease(a) != nil // by the advice on that release
	if !isImplied && !w.hasAdvised(remedy) {
		w.Advise(remedy)
	}
	return true
}

// explainChangedDataOfProject is explainChangedData for the apps that were applied together.
func (w answer) explainChangedDataOfProject(apps []*model.App) bool {
	k := slices.IndexFunc(apps, func(a *model.App) bool { return a.Member != nil })
	return k >= 0 && w.explainChangedData(apps[k])
}

// isServedBesideFailure reports whether an app works on its data, together with the apps that were applied with it.
func (e Explainer) isServedBesideFailure(a *model.App) bool {
	fails := func(a *model.App) bool {
		isDown := a.CurrentRelease > 0 && !a.RollsOut() && e.replicasVerdict(a).Severity == model.SeverityCritical
		return isDown || slices.ContainsFunc(e.Facts.SymptomsOf(a.ID), explain.FailsVisitors)
	}
	if a.Member == nil {
		return !fails(a)
	}
	for other := range appstate.AppsIn(e.View, a.Project) {
		if other.Member != nil && (isKept(other) || fails(other)) {
			return false
		}
	}
	return !state.Projects.Get(e.View, strings.ToLower(a.Project)).Applied.Verdict.Is(model.VersionBroken)
}

func (w answer) hasAdvised(remedy model.Remedy) bool {
	return slices.ContainsFunc(w.Remedies, func(r *model.Remedy) bool { return r.Command == remedy.Command })
}
