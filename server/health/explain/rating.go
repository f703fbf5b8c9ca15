package explain

import (
	"cmp"
	"fmt"
	"slices"

	"github.com/muster-cloud/muster/internal/text/phrase"
	"github.com/muster-cloud/muster/model"
	"github.com/muster-cloud/muster/server/base/state"
	"github.com/muster-cloud/muster/server/health/feedname"
)

// Rating is the severity of an object with its reason. Queries, the overview and events all take it from this file.
//
// It is made in three steps, each of which keeps the reason of the step before unless it changes the severity:
//
//  1. RecordRating reads the object's own record.
//  2. StoredRating adds the other stored objects: the instance, the node, and the services with the same feed name.
//  3. InstanceRating and ServiceRating add time and symptoms.
//
// The result of the last step can change without any commit, so a subscriber would never learn of that. WatchedRating
// therefore takes that step only while a stored problem has BeyondRecords. The server commits such a problem again with
// each new rating and at its end, and each commit causes an event.
type Rating struct {
	Severity model.Severity
	Reason   string
}

// RecordRating rates the record that a change has given its object. For a deletion, and for other kinds than nodes,
// instances and services, the reason is that of the change.
func RecordRating(v state.View, change *model.Change) Rating {
	rating := Rating{ChangeSeverity(v, change), change.Reason}
	switch {
	case change.Deleted:
	case change.Kind == model.KindNode:
		rating.Reason = state.NodeReason(change.Node)
	case change.Kind == model.KindInstance:
		rating.Reason = state.InstanceRecordReason(change.Instance)
	case change.Kind == model.KindService:
		rating.Reason = state.ServiceRecordReason(change.Service)
	}
	return rating
}

// StoredRating rates an instance or a service by the stored state, for a state of its node, which may be nil.
func StoredRating(v state.View, object *model.Change, node *model.Node) Rating {
	if object.Service != nil {
		return storedServiceRating(v, object.Service, v.AnyInstance(object.Service.InstanceID), node)
	}
	return storedInstanceRating(object.Instance, node)
}

func storedInstanceRating(instance *model.Instance, node *model.Node) Rating {
	severity := placedInstance(instance, node).Severity
	if severity != state.InstanceSeverity(instance) {
		return Rating{severity, reasonOfNode(node)}
	}
	return Rating{severity, state.InstanceRecordReason(instance)}
}

func storedServiceRating(v state.View, service *model.Service, instance *model.Instance, node *model.Node) Rating {
	severity := placedService(service, instance, node).Severity
	switch {
	case severity == state.ServiceRecordVerdict(service).Severity:
	case IsSilent(node):
		return Rating{severity, reasonOfNode(node)}
	case instance == nil:
		return Rating{severity, "its instance is gone"}
	default:
		return Rating{severity, reasonOfInstance(instance)}
	}
	if severity == model.SeverityWarning && feedname.ReportsOutage(v, service) {
		severity = model.SeverityCritical
	}
	return Rating{severity, state.ServiceRecordReason(service)}
}

func reasonOfNode(node *model.Node) string {
	return fmt.Sprintf("its node %s is %s", node.ID, node.Status)
}

func reasonOfInstance(instance *model.Instance) string {
	if instance.Status == model.Running && instance.Rescue {
		return fmt.Sprintf("its instance %s is in rescue mode", instance.ID)
	}
	return fmt.Sprintf("its instance %s is %s", instance.ID, instance.Status)
}

// InstanceRating rates an instance as queries do.
func (e Explainer) InstanceRating(instance *model.Instance) Rating {
	return e.rateInstance(instance, e.View.NodeByUID(instance.NodeUID), e.InstanceVerdict(instance))
}

func (e Explainer) rateInstance(instance *model.Instance, node *model.Node, verdict model.Verdict) Rating {
	stored := storedInstanceRating(instance, node)
	switch {
	case verdict.Severity == stored.Severity:
		return stored
	case verdict.State == stuck:
		return Rating{verdict.Severity, stuckReason(instance.Status)}
	case verdict.Outage != "":
		return Rating{verdict.Severity, verdict.Outage}
	}
	return Rating{verdict.Severity, cmp.Or(troubleOf(node, string(instance.ID)), stored.Reason)}
}

// troubleOf returns the message of the first condition for which troubles holds, or "".
func troubleOf(node *model.Node, id string) string {
	if !troubles(node, id) {
		return ""
	}
	return node.Conditions[slices.IndexFunc(node.Conditions, isTroubleOf(id))].Message
}

// ServiceRating rates a service as queries do.
func (e Explainer) ServiceRating(service *model.Service) Rating {
	return e.RateService(service, e.ServiceVerdict(service))
}

// RateService is ServiceRating for a caller that has the verdict already.
func (e Explainer) RateService(service *model.Service, verdict model.Verdict) Rating {
	instance := e.View.AnyInstance(service.InstanceID)
	node := e.View.NodeByUID(state.NodeOf(instance))
	stored := storedServiceRating(e.View, service, instance, node)
	switch {
	case verdict.Severity == stored.Severity:
		return stored
	case instance != nil && waitsForInstance(service, instance, node):
		return Rating{verdict.Severity, reasonOfInstance(instance) + ": " + e.InstanceRating(instance).Reason}
	case verdict.State == stuck:
		return Rating{verdict.Severity, stuckReason(service.Status)}
	}
	reason := cmp.Or(e.ServiceReason(service), checkWarningOf(service), e.describeOutdatedSecrets(service))
	return Rating{verdict.Severity, cmp.Or(reason, "it is "+verdict.State)}
}

func stuckReason[S ~string](status S) string {
	return fmt.Sprintf("it has been %s for more than %s", status, phrase.Span(stuckAfter))
}

// WatchedRating rates a node, an instance or a service of the present state for a subscriber. It calls explainer only
// for the few objects that need one.
func WatchedRating(v state.View, object *model.Change, explainer func() Explainer) Rating {
	switch {
	case object.Kind == model.KindNode:
		return RecordRating(v, object)
	case !state.IsBeyondRecords(v, object):
		return StoredRating(v, object, v.NodeByUID(state.NodeOf(InstanceOf(v, object))))
	case object.Service != nil:
		return explainer().ServiceRating(object.Service)
	}
	return explainer().InstanceRating(object.Instance)
}
