package explain

import (
	"slices"

	"github.com/muster-cloud/muster/model"
	"github.com/muster-cloud/muster/server/base/state"
)

// A query judges an object with time and symptoms, which can change without any commit. A subscriber would never learn
// of such a change. So the functions of this file count time and symptoms only while the object has a stored problem:
// the server commits that problem again with each new severity and at its end, and each commit causes an event.

// PlainSeverity judges an object of the present state for a subscriber without `all`. An instance leaves out its
// services, which would double the events of each ordinary failure.
func PlainSeverity(e Explainer, object *model.Change) model.Severity {
	isBeyondRecords := state.IsBeyondRecords(e.View, object)
	instance := InstanceOf(e.View, object)
	switch {
	case object.Kind == model.KindCluster:
		return ClusterConditionSeverity(e.View, object)
	case isBeyondRecords && object.Service != nil:
		return e.ServiceVerdict(object.Service).Severity
	case isBeyondRecords:
		return e.instanceVerdictAlone(object.Instance).Severity
	case object.Service != nil && instance != nil:
		return SeverityOn(e.View, object, e.View.NodeByUID(instance.NodeUID))
	}
	return PresentSeverity(e, object)
}

// SeverityForAll judges an object of the present state for a subscriber with `all`.
func SeverityForAll(e Explainer, object *model.Change) model.Severity {
	instance := InstanceOf(e.View, object)
	hasProblem := state.HasProblem(e.View, object.ObjectID)
	switch {
	case object.Kind == model.KindCluster:
		return ClusterConditionSeverity(e.View, object)
	case object.Service != nil && (hasProblem || state.IsBeyondRecords(e.View, object)):
		return e.ServiceVerdict(object.Service).Severity
	case instance == nil:
		return PresentSeverity(e, object)
	case !hasProblem && !hasReplicaBeyondRecords(e.View, instance):
		return SeverityOn(e.View, object, e.View.NodeByUID(instance.NodeUID))
	}
	return e.InstanceVerdict(instance).Severity
}

// hasReplicaBeyondRecords finds a replica in a crash loop, whose problem is that of its app.
func hasReplicaBeyondRecords(v state.View, instance *model.Instance) bool {
	return slices.ContainsFunc(v.ServicesOf(instance.ID), func(service *model.Service) bool {
		return service.Replica != nil && state.IsBeyondRecords(v, &model.Change{Service: service})
	})
}

// ClusterConditionSeverity judges the change of a condition of the cluster. A condition that holds is CRITICAL while one
// of its problems is.
func ClusterConditionSeverity(v state.View, change *model.Change) model.Severity {
	if change.Condition.Status == model.Holds && state.HasCriticalProblem(v, change.ObjectID) {
		return model.SeverityCritical
	}
	return ChangeSeverity(change)
}
