package core

import (
	"context"
	"time"

	"github.com/muster-cloud/muster/model"
	"github.com/muster-cloud/muster/server/base"
	"github.com/muster-cloud/muster/server/base/state"
)

// commitHooks implements the hooks of the committer.
type commitHooks struct{ r *ControlPlane }

// Settle places waiting instances on freed capacity, applies the maintenances of their nodes, and updates the entries of
// registered services, in the same commit.
func (h commitHooks) Settle(b *state.Batch) {
	if b.CapacityFreed {
		b.CapacityFreed = false
		h.r.Fleet.PlacePending(b)
	}
	b.AdmitMovedServices(base.SystemActor)
	if len(b.Registered) > 0 {
		h.r.Discovery.WriteDueEntries(b, b.Registered)
		b.Registered = nil
	}
}

// Heard counts a registration or a report as a heartbeat.
func (h commitHooks) Heard(nodes []model.NodeUID) {
	for _, uid := range nodes {
		h.r.Heartbeats.MarkAlive(uid)
	}
}

// LastSeen returns the time of a node's last heartbeat since the server started, or zero when there was none.
func (h commitHooks) LastSeen(uid model.NodeUID) time.Time { return h.r.Heartbeats.Beats.LastSeen(uid) }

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
		r.Network.PeerLog.Add(r.Network.PeersTag(r.View()), b.Peers)
	}
	r.Network.UpdatePaths(b.Changes)
	r.Network.Followers().Update(b.Changes)
	if b.KeysChanged() {
		r.keysChanged()
	}
	for _, uid := range b.ForgottenNodes() {
		r.Heartbeats.ForgetNode(uid)
		r.Volumes.ForgetNode(uid)
		r.NodeSync.ForgetNode(uid)
	}
	for _, id := range b.ForgottenKeys() {
		r.Core.KeyUses.Forget(id)
	}
	r.AgentCalls.QueueNudges(b)
}

func (r *ControlPlane) keysChanged() {
	if r.KeysChanged != nil {
		r.KeysChanged()
	}
}
