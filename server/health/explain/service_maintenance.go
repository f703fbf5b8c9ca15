package explain

import (
	"fmt"

	"github.com/muster-cloud/muster/internal/text/phrase"
	"github.com/muster-cloud/muster/model"
	"github.com/muster-cloud/muster/server/base/problemcode"
	"github.com/muster-cloud/muster/server/base/state"
	"github.com/muster-cloud/muster/server/health/feedname"
)

// maintenanceNotices returns the notice of a service in maintenance, or nothing. i is nil for an external service.
func (e Explainer) maintenanceNotices(s *model.Service, i *model.Instance) []*Finding {
	if !state.IsInMaintenance(s) {
		return nil
	}
	f := e.serviceFinding(s, i, model.SeverityWarning)
	f.Key, f.Code = KeyOf(f.Key, problemcode.ServiceInMaintenance), problemcode.ServiceInMaintenance
	f.Notice, f.trace = true, nil
	f.Explain = func() *model.Why {
		w := e.Begin(model.KindService, string(s.ID), s.Name, state.ServiceRecordVerdict(s))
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
	if s.Status != model.ServiceRunning || s.Health != model.HealthOK {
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
	w.Well = true
	for _, m := range state.MaintenancesOf(w.View, s) {
		w.AddReason("it is %s (%s)", phrase.Maintenance(m), phrase.MaintenanceName(m.ID, m.Target, m.ByRegistrar))
		if m.ID != "" { // a past state can have the format of 0.12.0
			w.Advise(endOfMaintenance(m, s))
		}
	}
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
