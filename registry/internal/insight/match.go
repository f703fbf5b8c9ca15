package insight

import (
	"github.com/muster-cloud/muster/model"
)

// matchNode reports whether a change is delivered to a subscription with this filter, and whether the node no longer
// matches the filter after it.
func matchNode(change *model.Change, filter *model.NodeFilter) (deliver, left bool) {
	if change.Kind != model.KindNode {
		return false, false
	}
	matchesNow := filter.Matches(change.Node) && change.Node.Live() && !change.Deleted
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
	matchedBefore := before.Live() && filter.Matches(&before)
	return matchedBefore, matchedBefore
}

// matchInstance reports whether a subscription gets a change, and whether the instance stops matching its filter. Only
// the status, labels, node and type of an instance can change what a filter selects.
func matchInstance(change *model.Change, filter *model.InstanceFilter) (deliver, left bool) {
	if change.Kind != model.KindInstance {
		return false, false
	}
	matchesNow := filter.Matches(change.Instance) && !change.Deleted
	if matchesNow || change.PreviousRevision == 0 {
		return matchesNow, false
	}
	before := *change.Instance
	before.Status = model.InstanceStatus(change.PreviousStatus)
	if change.Previous != nil {
		before.Labels, before.NodeUID = change.Previous.Labels, change.Previous.NodeUID
		if change.Previous.Type != nil {
			before.Type = *change.Previous.Type
		}
	}
	matchedBefore := filter.Matches(&before)
	return matchedBefore, matchedBefore
}

// matchService reports whether a subscription gets a change, and whether the service stops matching its filter. The
// node and the health of a service are evaluated at delivery.
func matchService(change *model.Change, matches func(*model.Service) bool) (deliver, left bool) {
	if change.Kind != model.KindService {
		return false, false
	}
	matchesNow := matches(change.Service) && !change.Deleted
	if matchesNow || change.PreviousRevision == 0 {
		return matchesNow, false
	}
	before := *change.Service
	before.Status = model.ServiceStatus(change.PreviousStatus)
	if change.Previous != nil {
		before.Health = change.Previous.Health
	}
	matchedBefore := matches(&before)
	return matchedBefore, matchedBefore
}
