package subscriptions

import (
	"slices"

	"github.com/muster-cloud/muster/model"
	"github.com/muster-cloud/muster/server/base/state"
)

// selector has the labels that a filter requires of services. An empty one selects all.
//
// A change that takes the labels from a service is always sent with left, whatever the other fields of the filter say.
// All other rules can therefore ignore a service that lacks the labels, and they test the labels first: a subscriber
// with another selector then costs a change no more than that test.
type selector model.Map

func (s selector) selects(service *model.Service) bool { return service.Labels.Matches(model.Map(s)) }

// isCrossedBy reports whether a change gives a service the labels, or takes them away.
func (s selector) isCrossedBy(change *model.Change) bool {
	if change.Previous == nil || change.Previous.ServiceLabels == nil {
		return false
	}
	return change.Previous.ServiceLabels.Matches(model.Map(s)) != s.selects(change.Service)
}

// selectingDeriver is a healthDeriver that asks the selector first.
type selectingDeriver struct{ healthDeriver }

// HasConsequences is true for a service that enters or leaves the selection, and false for one that stays outside.
func (d selectingDeriver) HasConsequences(change *model.Change) bool {
	switch {
	case d.selector.isCrossedBy(change):
		return true
	case change.Kind == model.KindService && !d.selector.selects(change.Service):
		return false
	}
	return d.healthDeriver.HasConsequences(change)
}

// setSelector limits a subscription to the services with some labels, and to their problems. INVALID: the filter asks
// for another kind of object.
func (h *healthWatch) setSelector(labels model.Map) error {
	if len(labels) == 0 {
		return nil
	}
	isOther := func(kind model.ChangeKind) bool { return kind != model.KindService && kind != model.KindProblem }
	if slices.ContainsFunc(h.kinds, isOther) {
		return model.InvalidField("labels", "they select only services and their problems; omit the other kinds")
	}
	if len(h.kinds) == 0 {
		h.kinds = []model.ChangeKind{model.KindService}
	}
	h.selector = selector(labels)
	return nil
}

// selectsSubject reports whether a problem is about a service with the labels of the filter.
//
// The end of a problem also matches if the service may have had the labels while the problem was open. A slow
// subscriber reads the change of the labels when the problem is no longer stored, so only the end can close it.
func (h *healthWatch) selectsSubject(problem *state.Problem) bool {
	if len(h.selector) == 0 {
		return true
	}
	if problem.Kind != model.KindService {
		return false
	}
	service := h.area.View().Service(model.ServiceID(problem.SubjectID))
	if service != nil && h.selector.selects(service) {
		return true
	}
	if problem.EndedAt == nil {
		return false
	}
	if service == nil {
		return true
	}
	return service.RelabeledAt != nil && !service.RelabeledAt.Before(problem.Since)
}

// followLabels adds the open problems of a service that the cause takes into the selection, or out of it.
func (d *derivation) followLabels() {
	if d.selector.isCrossedBy(d.cause) {
		d.resendProblems(func(problem *state.Problem) bool { return problem.SubjectID == d.cause.ObjectID })
	}
}
