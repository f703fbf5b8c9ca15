package health

import (
	"fmt"
	"slices"
	"time"

	"github.com/muster-cloud/muster/model"
	"github.com/muster-cloud/muster/server/base"
	"github.com/muster-cloud/muster/server/base/state"
	"github.com/muster-cloud/muster/server/health/explain"
	"github.com/muster-cloud/muster/server/platform/health/appeffects"
	"github.com/muster-cloud/muster/server/platform/health/externaluse"
	"github.com/muster-cloud/muster/server/resources/appstate"
)

// noticeDelay is the time within which the failure of an app becomes a problem. A database that has only restarted is
// back before that.
const noticeDelay = 2 * time.Minute

// adviseOnLostConnections advises a restart first for those of some apps that keep failing although something that they
// need has come back. Many programs never replace a connection that the database has closed.
func (w answer) adviseOnLostConnections(apps ...*model.App) {
	for _, app := range apps {
		label, concealed := w.findReturnedDependency(app)
		if label == "" {
			continue
		}
		const reason = "%s is back, but %s still fails, so it may not have reconnected"
		path := model.AppPath(app.Project, app.Name)
		w.leadWith(fmt.Sprintf(reason, label, path), fmt.Sprintf(reason, concealed, path), model.Remedy{
			Title:    "Restart " + path,
			Text:     "restart it: muster app restart " + path,
			Command:  "muster app restart " + path,
			Mutation: explain.Mutation("restartApp", "id", app.ID),
			Affects:  appeffects.RestartApp(w.View, app).String(),
		})
	}
}

// findReturnedDependency returns an external service or a dependency that has become healthy while an app was running
// and failing, or "". It returns none while another of them is still unhealthy. concealed is the label for a problem.
func (e Explainer) findReturnedDependency(app *model.App) (label, concealed string) {
	after, isFailing := e.earliestReturn(app)
	if !isFailing {
		return "", ""
	}
	hasReturned := func(service *model.Service) bool {
		return !service.Gone() && service.Health == model.HealthOK && healthySince(service).After(after)
	}
	for _, other := range externaluse.WithDependencies(e.View, app)[1:] {
		if appstate.IsOneShot(other) {
			continue
		}
		if e.replicasVerdict(other).Severity != model.SeverityOK {
			return "", ""
		}
		replicas := slices.DeleteFunc(slices.Collect(e.View.ReplicasOf(other.ID)), (*model.Service).Gone)
		hasStayed := func(replica *model.Service) bool { return !hasReturned(replica) }
		if len(replicas) > 0 && !slices.ContainsFunc(replicas, hasStayed) {
			label = model.AppPath(other.Project, other.Name)
			concealed = label
		}
	}
	for _, use := range externaluse.NewIndex(e.View).OfApp(app) {
		if use.IsDown || use.IsSilent {
			return "", ""
		}
		if slices.ContainsFunc(use.Services(), hasReturned) {
			label, concealed = e.labelOf(use), use.Label
		}
	}
	return label, concealed
}

// earliestReturn returns the time after which the return of a dependency can explain why an app fails: its failing
// processes had started, and its problem was about to begin. It reports false unless running replicas fail.
func (e Explainer) earliestReturn(app *model.App) (after time.Time, isFailing bool) {
	if app.RollsOut() || !e.AppVerdict(app).Severity.IsProblem() {
		return after, false
	}
	began, failsRequests := e.problemsBegan(string(app.ID)), false
	for _, symptom := range e.Facts.SymptomsOf(app.ID) {
		if !explain.FailsVisitors(symptom) {
			continue
		}
		failsRequests = true
		if since := e.problemsBegan(explain.LoggedID(symptom.Kind, symptom.Name)); since.Before(began) {
			began = since
		}
	}
	after = began.Add(-noticeDelay)
	for replica := range e.View.ReplicasOf(app.ID) {
		runs := replica.Status == model.ServiceRunning && replica.StartedAt != nil && !e.ServiceVerdict(replica).Stale
		fails := failsRequests || replica.Health == model.HealthBad || state.FailsForOwner(replica)
		if !runs || !fails {
			continue
		}
		isFailing = true
		after = base.Later(after, *replica.StartedAt)
	}
	return after, isFailing
}

// healthySince returns when a healthy service last started, or began to pass a check.
func healthySince(service *model.Service) (since time.Time) {
	since = base.ValueOrZero(service.StartedAt)
	for _, result := range service.CheckResults {
		since = base.Later(since, base.ValueOrZero(result.Since))
	}
	return since
}
