package subscriptions

import (
	"cmp"

	"github.com/muster-cloud/muster/model"
	"github.com/muster-cloud/muster/server/base/state"
	"github.com/muster-cloud/muster/server/core/fleet"
)

// matchNode reports whether a change is delivered to a subscription with this filter, and whether the node no longer
// matches the filter after it.
func matchNode(change *model.Change, filter *model.NodeFilter) (deliver, left bool) {
	if change.Kind != model.KindNode {
		return false, false
	}
	matchesNow := filter.Matches(change.Node) && mayBeListed(change)
	if matchesNow || change.PreviousRevision == 0 {
		return matchesNow, false
	}
	before := *change.Node
	before.Status = model.NodeStatus(change.PreviousStatus)
	if change.Previous != nil {
		before.Labels = change.Previous.Labels
		before.Role = change.Previous.Role
		before.Schedulable = change.Previous.Schedulable
	}
	matchedBefore := before.Status != model.Removed && filter.Matches(&before)
	return matchedBefore, matchedBefore
}

// instanceBefore returns a changed instance with the previous values of all fields that filters read.
func instanceBefore(change *model.Change) *model.Instance {
	before := *change.Instance
	before.Status = model.InstanceStatus(change.PreviousStatus)
	if previous := change.Previous; previous != nil {
		before.Name = cmp.Or(previous.Name, before.Name)
		before.Labels = previous.Labels
		before.NodeUID = previous.NodeUID
		before.Type = *cmp.Or(previous.Type, &before.Type)
	}
	return &before
}

// hasMoved reports whether a change gives an instance or an external service another node, or its first one.
func hasMoved(change *model.Change) bool {
	if change.Previous == nil {
		return false
	}
	if change.Kind == model.KindInstance {
		return change.Previous.NodeUID != change.Instance.NodeUID
	}
	return change.Previous.ExternalNode != nil
}

func isRenamed(change *model.Change) bool {
	return change.Previous != nil && change.Previous.Name != ""
}

// instanceBeforeService returns the place of a service before its change, as an instance or a stand-in for one. For an
// external service, that has the previous node. For a deleted instance, it has what the change has recorded. An
// instance that still exists is returned as it is now, so callers must allow for a move since the change.
func instanceBeforeService(v View, change *model.Change) *model.Instance {
	if instance := state.InstanceOfChanged(v, change); instance != nil {
		return instance
	}
	instance := instanceOf(v, change.Service)
	if hasMoved(change) {
		instance.NodeUID = *change.Previous.ExternalNode
	}
	return instance
}

// projectOfService is fleet.ProjectOfService, but also knows the project that the removal of a service has recorded.
func projectOfService(v View, service *model.Service, instance *model.Instance) string {
	project := fleet.ProjectOfService(v, service)
	if project == "" && instance.Status == model.Terminated {
		return fleet.ProjectOfInstance(v, instance)
	}
	return project
}

// isOrphan reports whether the instance of a service was deleted.
func isOrphan(v View, service *model.Service) bool {
	return service.External == nil && v.AnyInstance(service.InstanceID) == nil
}

// mayHaveBeenLostLease reports whether a service was removed before a change, but may still have been listed. The log
// doesn't record the previous LeftOutage, so any change of a removed lease counts. A deletion shows the last record.
func mayHaveBeenLostLease(change *model.Change) bool {
	if change.Deleted {
		return change.Service.LeftOutage
	}
	return change.PreviousStatus == string(model.ServiceRemoved) && change.Service.RemoveAfter > 0
}

// mayOutlastMove reports whether a change deletes a service whose instance can move between nodes.
//
// Take a slow subscriber with a filter by the node n1, whose log has: the instance moves to n2, its service is removed,
// the service is deleted. The move should send left for the service, but the present state no longer has that service.
// The removal doesn't match either, because it happened on n2. So the deletion is the last chance to send left.
func mayOutlastMove(change *model.Change) bool {
	return change.Deleted && change.Previous != nil && change.Previous.Instance != nil && change.Previous.Instance.Movable
}
