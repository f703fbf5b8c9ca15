package explain

import (
	"fmt"
	"slices"

	"github.com/muster-cloud/muster/model"
	"github.com/muster-cloud/muster/registry/internal/externaluse"
	"github.com/muster-cloud/muster/registry/internal/problemcode"
)

// externalCause is a failed external service that may explain the problem of an app.
type externalCause struct {
	externaluse.Use
	app *model.App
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
					down = append(down, externalCause{use, user})
				case use.IsSilent:
					silent = append(silent, externalCause{use, user})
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

func (c externalCause) describe() string {
	user := model.AppPath(c.app.Project, c.app.Name)
	if c.IsSilent {
		return fmt.Sprintf("%s uses %s, which does not answer the server; that may be the cause", user, c.Label)
	}
	isInMaintenance := func(service *model.Service) bool { return service.Maintenance != nil }
	if slices.ContainsFunc(c.Services(), isInMaintenance) {
		return fmt.Sprintf("%s uses %s, which is in maintenance", user, c.Label)
	}
	return fmt.Sprintf("%s uses %s, which is down", user, c.Label)
}

// leadWithCauses puts failed external services before all other reasons and remedies.
func (w answer) leadWithCauses(causes []externalCause) {
	for _, cause := range slices.Backward(causes[:min(len(causes), named)]) {
		line, service := cause.describe(), cause.Services()[0]
		w.Because = slices.DeleteFunc(w.Because, func(other string) bool { return other == line })
		w.Because = slices.Insert(w.Because, 0, line)
		remedy := model.Remedy{Title: "Look at the external service", Text: "bring " + cause.Label + " back first"}
		if cause.IsSilent {
			remedy.Text = "check " + cause.Label + " first"
		}
		if w.View.SeesService(service) {
			remedy.Command, remedy.Object = "muster why "+string(service.ID), string(service.ID)
			remedy.Text += ": " + remedy.Command
		}
		w.Remedies = slices.DeleteFunc(w.Remedies, func(other *model.Remedy) bool { return other.Text == remedy.Text })
		w.Remedies = slices.Insert(w.Remedies, 0, &remedy)
		if cause.IsDown && w.View.SeesService(service) {
			w.CauseID = string(service.ID)
		}
	}
}

// traceExternalCause blames an external service that is down for a problem of an app or of its domain.
func (t tracer) traceExternalCause(f *Finding, app *model.App) {
	mayFollow := f.Kind == model.KindHost || f.Code == problemcode.AppUnhealthy || f.Code == problemcode.ReleaseFailed
	if !mayFollow || f.Cause != "" || lacksNode(app) {
		return
	}
	for _, use := range t.uses.Behind(app) {
		if !use.IsDown {
			continue
		}
		for _, service := range use.Services() {
			t.setCause(f, "service/"+string(service.ID))
		}
	}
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
			label(service.ID, service.Name), some(names)),
		Avoid:       "register its successor first",
		Acknowledge: "do nothing",
	}}
}
