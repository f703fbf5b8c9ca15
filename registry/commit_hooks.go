package registry

import (
	"context"
	"time"

	"github.com/muster-cloud/muster/model"
	"github.com/muster-cloud/muster/registry/internal/state"
)

// commitHooks implements the hooks of the committer.
type commitHooks struct{ r *Registry }

// Settle places waiting instances on freed capacity, in the same commit.
func (h commitHooks) Settle(b *state.Batch) {
	if b.CapacityFreed {
		b.CapacityFreed = false
		h.r.placePending(b)
	}
}

// Heard counts a registration or a report as a heartbeat.
func (h commitHooks) Heard(nodes []model.NodeUID) {
	for _, uid := range nodes {
		h.r.heard(uid)
	}
}

// LastSeen returns the time of a node's last heartbeat since the server started, or zero when there was none.
func (h commitHooks) LastSeen(uid model.NodeUID) time.Time { return h.r.beats.seen(uid) }

// Reload loads the state from the database again. Keys may have been revoked in the meantime, so it also calls
// KeysChanged.
func (h commitHooks) Reload(ctx context.Context) error {
	if err := h.r.reload(ctx); err != nil {
		return err
	}
	h.r.keysChanged()
	return nil
}

// Committed informs watchers, agents and the owner of KeysChanged about a committed batch.
func (h commitHooks) Committed(b *state.Batch) {
	r := h.r
	if len(b.Changes) > 0 {
		r.Hub.Publish(b.Changes)
	}
	if len(b.Peers) > 0 {
		r.peers.add(r.peersTag(r.View()), b.Peers)
	}
	if b.KeysChanged() {
		r.keysChanged()
	}
	for _, uid := range b.ForgottenNodes() {
		r.beats.forget(uid)
		r.grants.forget(uid)
	}
	for _, id := range b.ForgottenKeys() {
		r.used.forget(id)
	}
	v := r.View()
	for uid, n := range b.Nudges {
		node := v.NodeByUID(uid)
		if node == nil || !node.Live() || r.agentRequests.nudgeIfMoved(node) {
			continue
		}
		n.UID, n.Secure = uid, node.Secure
		n.Addr, n.Port, n.Incarnation = node.Addr, node.Port, node.Incarnation
		select {
		case r.nudges <- n:
		default: // the answer to the next heartbeat informs the agent
		}
	}
}

func (r *Registry) keysChanged() {
	if r.KeysChanged != nil {
		r.KeysChanged()
	}
}
