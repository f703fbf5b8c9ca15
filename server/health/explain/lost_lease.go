package explain

import (
	"fmt"

	"github.com/muster-cloud/muster/internal/text/phrase"
	"github.com/muster-cloud/muster/model"
	"github.com/muster-cloud/muster/server/health/feedname"
)

// lostLeaseFinding has the key that the service had before its lease expired, so that its alert continues.
func (e Explainer) lostLeaseFinding(lease *model.Service) *Finding {
	finding := e.serviceFinding(lease, e.View.AnyInstance(lease.InstanceID), model.SeverityCritical)
	finding.trace = func(Tracer, *Finding) {} // the end of another problem would not bring the service back
	return finding
}

// explainLostLease explains an expired lease whose name is still down.
func (w Answer) explainLostLease(lease *model.Service) {
	w.Severity = model.SeverityCritical
	w.Summary = fmt.Sprintf("service %s has expired, and %s", Label(lease.ID, lease.Name), w.describeUnserved(lease))
	w.AddReason("a check was CRITICAL for %s, and no service has taken its place", phrase.Span(lease.RemoveAfter))
	w.Advise(model.Remedy{Title: "Start a successor", Text: "start its program, and register it again"})
	w.Advise(model.Remedy{
		Title:    "End the outage",
		Text:     "or, if that name is no longer needed: %s",
		Command:  "muster service remove " + string(lease.ID),
		Mutation: Mutation("removeService", "id", lease.ID),
		Affects:  "the alert ends, although " + w.describeUnserved(lease),
	})
}

// describeUnserved says which name of a service has no fresh entry, or returns "".
func (e Explainer) describeUnserved(service *model.Service) string {
	unserved := feedname.Unserved(e.View, service)
	if len(unserved) == 0 {
		return ""
	}
	return "nothing serves " + string(unserved[0])
}

// LostLease explains the expired lease with a service name whose outage lasts, or returns nil.
func (e Explainer) LostLease(name string) *model.Why {
	for service := range e.View.ServicesCalled(name) {
		if feedname.IsLostLease(e.View, service) {
			return e.Service(service)
		}
	}
	return nil
}
