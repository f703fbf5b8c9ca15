package subscriptions

import (
	"github.com/muster-cloud/muster/model"
	"github.com/muster-cloud/muster/server/base/state"
	"github.com/muster-cloud/muster/server/base/watch"
	"github.com/muster-cloud/muster/server/health/explain"
)

// A pruned node stays listed, so that a board shows its outage. But lists have only one node of each name: if another
// machine joins as n1, the pruned n1 leaves them without a change of its own. It returns if that machine is removed.
// So a change is matched by its record alone, and derived events settle which of the namesakes is listed.

// mayBeListed reports whether a node is listed after its change, unless a namesake hides it.
func mayBeListed(change *model.Change) bool {
	return !change.Deleted && (change.Node.Live() || state.IsLostNode(change.Node))
}

// mayRelistNamesakes reports whether a change may alter which of several nodes with one name is listed.
func mayRelistNamesakes(v View, change *model.Change) bool {
	if change.Kind != model.KindNode {
		return false
	}
	staysLive := change.Node.Live() && change.PreviousRevision != 0 && !altersPresence(change)
	if staysLive {
		return false
	}
	for node := range v.NodesNamed(change.Node.ID) {
		if node.UID != change.Node.UID {
			return true
		}
	}
	return false
}

// relistNamesakes returns left for each lost node of a name that is not listed or not wanted. The listed node follows,
// so that a client that keeps its nodes by name ends with the right one. It returns nothing if no node of the name is
// lost, because each of the others leaves with a change of its own.
func relistNamesakes(v View, name model.NodeID, wants func(*model.Node) bool) (events []watch.Consequence) {
	var listed *model.Node
	hasLost := false
	for node := range v.NodesNamed(name) {
		hasLost = hasLost || state.IsLostNode(node)
		if v.ListsNode(node) && wants(node) {
			listed = node
		} else if state.IsLostNode(node) && v.Scope.SeesNode(node) {
			left := watch.Consequence{Change: state.PresentNode(v, node), Severity: model.SeverityIdle, Left: true}
			left.Change.Reason = "another node has its name"
			events = append(events, left)
		}
	}
	if hasLost && listed != nil {
		object := state.PresentNode(v, listed)
		object.Reason = state.NodeReason(listed)
		events = append(events, watch.Consequence{Change: object, Severity: explain.ChangeSeverity(v, object)})
	}
	return events
}

// nodeDeriver derives the events of a subscription to nodes.
type nodeDeriver struct {
	area   *Area
	scope  state.Scope
	filter *model.NodeFilter
}

var _ watch.Deriver = nodeDeriver{}

// HasConsequences reports whether a change may hide a lost node, or show it again.
func (d nodeDeriver) HasConsequences(change *model.Change) bool {
	return mayRelistNamesakes(d.area.View(), change)
}

// Consequences returns the events of the changed node's namesakes. For nil, it returns those of all lost nodes.
func (d nodeDeriver) Consequences(cause *model.Change) (events []watch.Consequence) {
	if d.scope.Project() != "" {
		return nil
	}
	v := d.area.ViewOf(d.scope)
	if cause != nil {
		return relistNamesakes(v, cause.Node.ID, d.filter.Matches)
	}
	for node := range state.Where(v.Nodes(), state.IsLostNode) {
		events = append(events, relistNamesakes(v, node.ID, d.filter.Matches)...)
	}
	return events
}

// followNamesakes adds the events of relistNamesakes to a subscription to health.
func (d *derivation) followNamesakes(name model.NodeID) {
	if !d.wantsKind(model.KindNode) || d.project != "" {
		return
	}
	for _, event := range relistNamesakes(d.v, name, d.snapshotHasNode) {
		if d.node.mayHaveBeen(event.Change.Node.UID) {
			d.add(event)
		}
	}
}
