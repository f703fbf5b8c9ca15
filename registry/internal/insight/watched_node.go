package insight

import (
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
