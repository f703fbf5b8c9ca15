package health

import (
	"fmt"
	"slices"

	"github.com/muster-cloud/muster/internal/text/phrase"
	"github.com/muster-cloud/muster/model"
	"github.com/muster-cloud/muster/server/health/explain"
	"github.com/muster-cloud/muster/server/platform/appproblem"
	"github.com/muster-cloud/muster/server/platform/health/externaluse"
	"github.com/muster-cloud/muster/server/resources/appstate"
)

// externalCause is a failed external service that may explain the problem of an app or a job.
type externalCause struct {
	externaluse.Use
	user string // the path of the app or the job
}

// findExternalCauses returns the failed external services behind some apps, those that are only silent last.
func (e Explainer) findExternalCauses(apps ...*model.App) []externalCause {
	var down, silent []externalCause
	index, seen := externaluse.NewIndex(e.View), map[string]bool{}
	for _, app := range apps {
		for _, user := range externaluse.WithDependencies(e.View, app) {
			for _, use := range index.OfApp(user) {
				switch {
				case seen[use.Target]:
				case use.IsDown:
					down = append(down, externalCause{use, model.AppPath(user.Project, user.Name)})
				case use.IsSilent:
					silent = append(silent, externalCause{use, model.AppPath(user.Project, user.Name)})
				}
				seen[use.Target] = true
			}
		}
	}
	return append(down, silent...)
}

// findCausesOfFailing is findExternalCauses for the apps that fail by themselves, and do not only lack a node.
func (e Explainer) findCausesOfFailing(apps ...*model.App) []externalCause {
	isUnaffected := func(app *model.App) bool { return lacksNode(app) || !e.AppVerdict(app).Severity.IsProblem() }
	return e.findExternalCauses(slices.DeleteFunc(slices.Clone(apps), isUnaffected)...)
}

func lacksNode(app *model.App) bool {
	return app.ReasonCode().LacksRoom() || app.ReasonCode().AwaitsRecovery()
}

func isAnyDown(causes []externalCause) bool { return len(causes) > 0 && causes[0].IsDown }

// findCausesOfJob returns the failed external services that a job uses.
func (e Explainer) findCausesOfJob(job *appstate.Job) (causes []externalCause) {
	for _, use := range externaluse.NewIndex(e.View).OfJob(job) {
		if use.IsDown || use.IsSilent {
			causes = append(causes, externalCause{use, "the job " + job.Path()})
		}
	}
	return causes
}

// labelOf returns the name of a use in a sentence.
func (e Explainer) labelOf(use externaluse.Use) string {
	if e.IsForProblem {
		return use.Label
	}
	return use.LabelFor(e.View)
}

// describe returns the reason and the beginning of the advice, with a label for the service.
func (c externalCause) describe(label string) (reason, advice string) {
	if c.IsSilent {
		return fmt.Sprintf("%s uses %s, which does not answer the server; that may be the cause", c.user, label),
			"check " + label + " first"
	}
	condition := "down"
	if slices.ContainsFunc(c.Services(), func(service *model.Service) bool { return service.Maintenance != nil }) {
		condition = "in maintenance"
	}
	return fmt.Sprintf("%s uses %s, which is %s", c.user, label, condition), "bring " + label + " back first"
}

// leadWith puts a reason and a remedy before all others. It removes the copies of both that the problems of an object
// have added already; concealed is the reason as a problem has it.
func (w answer) leadWith(reason, concealed string, remedy model.Remedy) {
	w.Because = slices.DeleteFunc(w.Because, func(other string) bool { return other == reason || other == concealed })
	w.Because = slices.Insert(w.Because, 0, reason)
	w.Remedies = slices.DeleteFunc(w.Remedies, func(other *model.Remedy) bool {
		isSameCommand := remedy.Command != "" && other.Command == remedy.Command
		return isSameCommand || other.Text == remedy.Text
	})
	w.Remedies = slices.Insert(w.Remedies, 0, &remedy)
}

// leadWithCauses puts failed external services before all other reasons and remedies.
func (w answer) leadWithCauses(causes []externalCause) {
	for _, cause := range slices.Backward(causes[:min(len(causes), explain.MaxNamed)]) {
		reason, advice := cause.describe(w.labelOf(cause.Use))
		concealed, _ := cause.describe(cause.Label)
		service := cause.Services()[0]
		remedy := model.Remedy{Title: phrase.OutageRemedyTitle, Text: advice}
		if w.View.SeesService(service) {
			remedy.Command, remedy.Object = "muster why "+string(service.ID), string(service.ID)
			remedy.Text += ": " + remedy.Command
		}
		w.leadWith(reason, concealed, remedy)
		if cause.IsDown && w.View.SeesService(service) {
			w.CauseID = string(service.ID)
		}
	}
}

// traceExternalCause blames an external service that is down for a problem of an app or of its domain.
func (t tracer) traceExternalCause(f *explain.Finding, app *model.App) {
	mayFollow := f.Kind == model.KindHost || f.Code == appproblem.AppUnhealthy || f.Code == appproblem.ReleaseFailed
	if !mayFollow || f.Cause != "" || lacksNode(app) {
		return
	}
	for _, use := range t.uses.Behind(app) {
		if !use.IsDown {
			continue
		}
		for _, service := range use.Services() {
			t.core.SetCause(f, "service/"+string(service.ID))
		}
	}
}

// WarnOfRemoval names the apps that cannot do without a service.
func (e Explainer) WarnOfRemoval(service *model.Service) []model.Warning {
	if service.Gone() {
		return nil
	}
	return append(e.warnOfUsers(service), e.warnOfLostNames(service)...)
}

// warnOfUsers names the apps that lose their last service of a name if this one is taken out.
func (e Explainer) warnOfUsers(service *model.Service) []model.Warning {
	var names []string
	for _, app := range externaluse.AppsRelyingOn(e.View, service) {
		names = append(names, model.AppPath(app.Project, app.Name))
	}
	if len(names) == 0 {
		return nil
	}
	return []model.Warning{{
		Code: model.WarnServiceInUse,
		Message: fmt.Sprintf("%s is used by %s, and no other healthy service takes its place",
			explain.Label(service.ID, service.Name), explain.Some(names)),
		Avoid: "register its successor first",
	}}
}

// warnOfLostNames names the apps that cannot resolve a feed name once an external service is removed, although the
// service has a successor.
func (e Explainer) warnOfLostNames(service *model.Service) (warnings []model.Warning) {
	for _, lost := range externaluse.NamesLostWithout(e.View, service) {
		var apps []string
		for _, app := range lost.Apps {
			apps = append(apps, model.AppPath(app.Project, app.Name))
		}
		reason := "instances need an external service, a manual entry, or an app with --register that they may reach"
		avoid := "keep the service, or first give the name one of those"
		warnings = append(warnings, model.Warning{
			Code: model.WarnServiceInUse,
			Message: fmt.Sprintf("if you remove %s, %s can no longer resolve %s: %s",
				explain.Label(service.ID, service.Name), explain.Some(apps), lost.Host, reason),
			Avoid: avoid,
		})
	}
	return warnings
}
