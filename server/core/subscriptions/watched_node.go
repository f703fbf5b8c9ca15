package subscriptions

import (
	"slices"
	"sync"

	"github.com/muster-cloud/muster/model"
	"github.com/muster-cloud/muster/server/base"
	"github.com/muster-cloud/muster/server/base/state"
)

// goneNode replaces the uid of a node that no longer exists. No instance is on it.
const goneNode model.NodeUID = "gone"

// watchedNode is the node in the filter of a subscription.
//
// The filter usually has the node's name, but instances refer to their node by its uid. If n1 is removed and another
// machine joins as n1, the subscription must follow the name to the new uid. watchedNode caches the uid, and resolves
// the name again whenever a node may have changed.
//
// The name is always resolved in the present state, even for an old change. So the uid tells what matches now, and
// mayHaveBeen tells what a subscriber may have from earlier.
type watchedNode struct {
	area  *Area
	scope state.Scope
	id    *string // nil: the filter has none

	mu      sync.Mutex
	uid     model.NodeUID
	through int64 // uid is right for the changes up to this revision
}

// uidIn returns the node's uid in a view, or "" if the filter has no node.
func (w *watchedNode) uidIn(v View) model.NodeUID {
	uid, err := base.ResolveNodeUID(v, w.id)
	if err != nil {
		return goneNode
	}
	return uid
}

// advanceTo returns the uid with which to match a change, or "" if the filter has no node.
//
// Call it for changes of all kinds. The cached uid stays valid while revisions arrive without a gap and none of them
// changes a node. After a gap, the name is resolved again, because the skipped changes may have been those of nodes.
func (w *watchedNode) advanceTo(change *model.Change) model.NodeUID {
	if w.id == nil {
		return ""
	}
	w.mu.Lock()
	defer w.mu.Unlock()
	if w.uid != "" && change.Revision == w.through+1 && change.Kind != model.KindNode {
		w.through++
	}
	if w.uid == "" || change.Revision > w.through {
		w.refreshLocked()
	}
	return w.uid
}

// refresh resolves the name in the present state.
func (w *watchedNode) refresh() {
	w.mu.Lock()
	defer w.mu.Unlock()
	w.refreshLocked()
}

func (w *watchedNode) refreshLocked() {
	v := w.area.ViewOf(w.scope)
	w.uid, w.through = w.uidIn(v), v.Head().Revision
}

// lastUID returns the result of the last advanceTo or refresh.
func (w *watchedNode) lastUID() model.NodeUID {
	w.mu.Lock()
	defer w.mu.Unlock()
	return w.uid
}

// mayHaveBeen reports whether the filter may have selected the node with this uid at some time. That is so for each
// node with the watched name, and for each deleted node, because its name is no longer known.
func (w *watchedNode) mayHaveBeen(uid model.NodeUID) bool {
	if w.id == nil || string(uid) == *w.id {
		return true
	}
	if uid == "" {
		return false
	}
	node := w.area.View().NodeByUID(uid)
	return node == nil || string(node.ID) == *w.id
}

// mayHaveHosted is mayHaveBeen for the node of a changed service, which is in an instance. The change of a removed
// service records where the instance was then. That node counts too, because the instance may have moved since.
func (w *watchedNode) mayHaveHosted(change *model.Change, instance *model.Instance) bool {
	isRecorded := change.Previous != nil && change.Previous.Instance != nil
	return w.mayHaveBeen(instance.NodeUID) || isRecorded && w.mayHaveBeen(change.Previous.Instance.NodeUID)
}

// names reports whether a node has the name or the uid of the filter.
func (w *watchedNode) names(node *model.Node) bool {
	return w.id != nil && (string(node.ID) == *w.id || string(node.UID) == *w.id)
}

// isReassignedBy reports whether the filter may select another node after a change, or none.
//
// Among several nodes with one name, base.ResolveNodeUID prefers the live one, and otherwise the one that changed last.
// So the choice can change if such a node is deleted, gets another status, or changes while it is not live. With only
// one node of that name, only its deletion matters.
func (w *watchedNode) isReassignedBy(change *model.Change) bool {
	if change.Kind != model.KindNode || !w.names(change.Node) {
		return false
	}
	if change.Deleted {
		return true
	}
	keepsRank := change.Node.Live() && change.Status == change.PreviousStatus
	return !keepsRank && len(w.namesakes(change)) > 1
}

// namesakes returns the uids of the stored nodes with the watched name. It adds the node of change, which may have been
// deleted since. change may be nil.
func (w *watchedNode) namesakes(change *model.Change) (uids []model.NodeUID) {
	if w.id == nil {
		return nil
	}
	for node := range w.area.View().NodesNamed(model.NodeID(*w.id)) {
		uids = append(uids, node.UID)
	}
	if change != nil && !slices.Contains(uids, change.Node.UID) {
		uids = append(uids, change.Node.UID)
	}
	return uids
}
