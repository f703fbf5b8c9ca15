package insight

import (
	"slices"
	"sync"

	"github.com/muster-cloud/muster/model"
	"github.com/muster-cloud/muster/registry/internal/core"
	"github.com/muster-cloud/muster/registry/internal/state"
)

// goneNode replaces the uid of a node that no longer exists. No instance is on it.
const goneNode model.NodeUID = "gone"

// watchedNode is the node in the filter of a subscription. Another node may later join under the same name, so the
// name is resolved again after a change of a node, and after changes that the subscription has not examined.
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
	uid, err := core.ResolveNodeUID(v, w.id)
	if err != nil {
		return goneNode
	}
	return uid
}

// advanceTo returns the uid that applies to a change. Call it for changes of all kinds.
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

// mayHaveBeen reports whether the filter may have selected a node at some time. The name of a deleted one is not known.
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

// names reports whether a node has the name or the uid of the filter.
func (w *watchedNode) names(node *model.Node) bool {
	return w.id != nil && (string(node.ID) == *w.id || string(node.UID) == *w.id)
}

// isReassignedBy reports whether the filter may select another node after a change, or none.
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

// namesakes returns the nodes with the name of the filter, and the node of a change, which may be nil.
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
