package explain

import (
	"fmt"

	"github.com/muster-cloud/muster/internal/text/phrase"
	"github.com/muster-cloud/muster/model"
	"github.com/muster-cloud/muster/server/base/problemcode"
	"github.com/muster-cloud/muster/server/base/state"
	"github.com/muster-cloud/muster/server/health/feedname"
)

// hidesOutage reports whether a name of the feed has no entry, and a maintenance without an end has taken in the service
// that should serve it. Whoever has set that maintenance may have forgotten it.
func (e Explainer) hidesOutage(s *model.Service) bool {
	return state.IsInMaintenance(s) && s.Maintenance.MayBeForgotten() && s.Desired == model.WantRunning &&
		len(feedname.Unserved(e.View, s)) > 0
}

// maintenanceFindings returns the finding of a service in maintenance, or nothing. That is a notice, unless the
// maintenance hides an outage. i is nil for an external service.
func (e Explainer) maintenanceFindings(s *model.Service, i *model.Instance) []*Finding {
	if !state.IsInMaintenance(s) {
		return nil
	}
	f := e.serviceFinding(s, i, model.SeverityWarning)
	f.Key, f.Code = KeyOf(f.Key, problemcode.ServiceInMaintenance), problemcode.ServiceInMaintenance
	f.Notice, f.trace = !e.hidesOutage(s), nil
	f.Explain = func() *model.Why {
		w := e.Begin(model.KindService, string(s.ID), s.Name, e.ServiceVerdict(s))
		w.Summary = fmt.Sprintf("service %s is out of the discovery feed, and raises no alert", Label(s.ID, s.Name))
		if name := e.nameKeptEmpty(s); name != "" {
			w.Summary = fmt.Sprintf("nothing serves %s, because service %s is in maintenance", name, Label(s.ID, s.Name))
		}
		w.explainMaintenance(s)
		w.explainManualEntries(s)
		return w.Why
	}
	return []*Finding{f}
}

// nameKeptEmpty returns a name of the feed that has no entry only because a service is in maintenance, or "".
func (e Explainer) nameKeptEmpty(s *model.Service) state.EntryName {
	works := s.Status == model.ServiceRunning && s.Health == model.HealthOK
	if !works && !e.hidesOutage(s) {
		return ""
	}
	unserved := feedname.Unserved(e.View, s)
	if len(unserved) == 0 {
		return ""
	}
	return unserved[0]
}

func (w Answer) explainMaintenance(s *model.Service) {
	if !state.IsInMaintenance(s) {
		return
	}
	w.Well = !w.hidesOutage(s)
	if !w.Well {
		w.AddReason("%s has no entry, and the service came into a maintenance that has no end", w.nameKeptEmpty(s))
	}
	for _, m := range state.MaintenancesOf(w.View, s) {
		w.AddReason("it is %s (%s)", phrase.Maintenance(m), phrase.MaintenanceName(m.ID, m.Target, m.ByRegistrar))
		if m.ID != "" { // a past state can have the format of 0.12.0
			w.Advise(endOfMaintenance(m, s))
		}
	}
}

// MaintenanceWarnings names the maintenances that have taken in a service after they began.
func MaintenanceWarnings(v state.View, s *model.Service) (warnings []model.Warning) {
	if s == nil || !state.IsInMaintenance(s) {
		return nil
	}
	for _, m := range state.MaintenancesOf(v, s) {
		if s.Maintenance.Coverage.IsLateFor(m.ID) {
			name := phrase.MaintenanceName(m.ID, m.Target, m.ByRegistrar)
			warnings = append(warnings, model.Warning{
				Code:    model.WarnInMaintenance,
				Message: fmt.Sprintf("%s keeps %s out of the discovery feed", name, Label(s.ID, s.Name)),
				Avoid:   "run " + endOfMaintenance(m, s).Command,
			})
		}
	}
	return warnings
}

// endOfMaintenance returns the advice to end a maintenance for one service, and for no other that it covers.
func endOfMaintenance(m *model.Maintenance, s *model.Service) model.Remedy {
	if m.Target.ServiceID != nil {
		return model.Remedy{
			Title:    "End the maintenance",
			Text:     "when the work is done, end the maintenance: %s",
			Command:  "muster maintenance end " + string(m.ID),
			Mutation: Mutation("endMaintenance", "id", m.ID),
		}
	}
	return model.Remedy{
		Title:    fmt.Sprintf("End %s for this service", m.ID),
		Text:     "when the work is done, end the maintenance for this service: %s",
		Command:  fmt.Sprintf("muster maintenance end %s %s", m.ID, s.ID),
		Mutation: Mutation("endMaintenance", "id", m.ID, "serviceIds", []model.ServiceID{s.ID}),
	}
}
