package subscriptions

import (
	"github.com/muster-cloud/muster/model"
	"github.com/muster-cloud/muster/server/base/state"
	"github.com/muster-cloud/muster/server/health/explain"
)

// isCoreKind reports whether a kind is that of nodes, instances or services.
func isCoreKind(kind model.ChangeKind) bool {
	return kind == model.KindNode || kind == model.KindInstance || kind == model.KindService
}

// presentRating rates an object of the present state. The result doesn't depend on the filter.
func (r *Area) presentRating(explainer explain.Explainer, object *model.Change) explain.Rating {
	if isCoreKind(object.Kind) {
		return explain.WatchedRating(explainer.View, object, func() explain.Explainer { return explainer })
	}
	rating := r.judge.WatchedRating(explainer, object)
	if rating.Reason != "" {
		return rating
	}
	rating.Reason = object.Reason
	if !rating.Severity.IsProblem() {
		return rating
	}
	problems := state.ProblemsOf(explainer.View, object.ObjectID)
	if len(problems) > 0 && rating.Severity != explain.ChangeSeverity(explainer.View, object) {
		rating.Reason = problems[0].Summary
	}
	return rating
}

// withRatings gives the objects of a snapshot the ratings that later events keep current.
func (r *Area) withRatings(explainer explain.Explainer, walks []state.Walk) []state.Walk {
	for k, walk := range walks {
		walks[k] = func() (*model.Change, bool) {
			object, more := walk()
			if more {
				rating := r.presentRating(explainer, object)
				object.PresentSeverity, object.Reason = rating.Severity, rating.Reason
			}
			return object, more
		}
	}
	return walks
}

// rateChange returns a copy of the change of a node, an instance or a service, with the severity and the reason for its
// event. It returns other changes as they are.
//
// The event has the object's present rating, so that one report causes one event. If the change is outdated, the event
// has the rating of its own record instead, and a later change brings the present one.
func (h healthDeriver) rateChange(change *model.Change) *model.Change {
	if !isCoreKind(change.Kind) || change.Deleted {
		return change
	}
	v := h.area.ViewOf(h.scope)
	rating := explain.RecordRating(v, change)
	if present := presentUnlessOutdated(v, change); present != nil {
		rating = explain.WatchedRating(v, present, h.newExplainer)
	}
	rated := *change
	rated.PresentSeverity, rated.Reason = rating.Severity, rating.Reason
	return &rated
}

// presentUnlessOutdated returns the present record of a changed instance or service. It returns nil if that record has
// another rating by now, or if the node has fallen silent after the change.
func presentUnlessOutdated(v View, change *model.Change) *model.Change {
	whole := v.Unrestricted()
	present := change
	switch change.Kind {
	case model.KindInstance:
		instance := whole.AnyInstance(change.Instance.ID)
		if instance == nil {
			return nil
		}
		if instance.Revision != change.Revision {
			present = state.PresentInstance(whole, instance)
		}
	case model.KindService:
		service := whole.Service(change.Service.ID)
		if service == nil {
			return nil
		}
		if service.Revision != change.Revision {
			present = state.PresentService(whole, service)
		}
	default:
		return nil
	}
	node := whole.NodeByUID(state.NodeOf(explain.InstanceOf(whole, present)))
	if isSilent(node) && node.StatusSince.After(change.At) {
		return nil
	}
	if present != change && explain.RecordRating(whole, present) != explain.RecordRating(whole, change) {
		return nil
	}
	return present
}

// describeCause returns the reason for the derived event of an app, a project or a domain whose record has none.
func (d *derivation) describeCause(object *model.Change) string {
	switch {
	case d.cause.ObjectID == object.ObjectID:
		return d.cause.Reason
	case d.cause.Kind == model.KindProblem && d.cause.Deleted:
		return "a problem has ended"
	}
	return ""
}
