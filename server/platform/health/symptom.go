package health

import (
	"slices"

	"github.com/muster-cloud/muster/server/base/state"
	"github.com/muster-cloud/muster/server/health/explain"
	"github.com/muster-cloud/muster/server/platform/appproblem"
	"github.com/muster-cloud/muster/server/platform/apps/projects"
	"github.com/muster-cloud/muster/server/resources/appstate"
)

// explainSymptom adds what the data and the dependencies of apps say about a domain that fails, or a broken version.
func (w answer) explainSymptom(s state.Symptom) {
	causes := w.findCausesOfSymptom(s)
	if app := appstate.App(w.View, s.App); app != nil && explain.FailsVisitors(s) {
		w.adviseOnLostConnections(app)
		if !isAnyDown(causes) {
			w.explainChangedData(app)
			w.explainNewerData(projects.SettingsOf(w.View, app.Project), app)
		}
	}
	if s.Code == appproblem.VersionBroken && !isAnyDown(causes) {
		w.explainChangedDataOfProject(slices.Collect(appstate.AppsIn(w.View, s.Name)))
	}
	w.leadWithCauses(causes)
}

// findCausesOfSymptom returns the failed external services behind a domain that fails, or behind a broken version.
func (e Explainer) findCausesOfSymptom(s state.Symptom) []externalCause {
	if s.Code == appproblem.VersionBroken {
		return e.findExternalCauses(slices.Collect(appstate.AppsIn(e.View, s.Name))...)
	}
	if app := appstate.App(e.View, s.App); app != nil && explain.FailsVisitors(s) {
		return e.findCausesOfFailing(app)
	}
	return nil
}
