package heartbeats

import (
	"context"
	"time"

	"github.com/muster-cloud/muster/model"
	"github.com/muster-cloud/muster/server/base/controller"
	"github.com/muster-cloud/muster/server/base/state"
)

// MarkAlive records that a node is alive. The first time after the server's start, it wakes the publish policy, because
// the node's entries may be refreshed from now on.
func (r *Area) MarkAlive(uid model.NodeUID) {
	first := r.Beats.stamp(uid, time.Now(), r.longestGap())
	r.silent.end(uid)
	if !first {
		return
	}
	controller.Wake(r.FirstHeard)
}

// longestGap returns the longest time between two heartbeats of a node that has missed none.
func (r *Area) longestGap() time.Duration { return r.Opts.Liveness.Interval * 3 / 2 }

// ConnectedSince returns the time since which a node has missed no heartbeat. That is now while one is overdue.
func (r *Area) ConnectedSince(uid model.NodeUID) time.Time {
	heard := r.Beats.copyOf(uid)
	if time.Since(heard.at) > r.longestGap() {
		return time.Now()
	}
	return heard.regained
}

// Heartbeat records that a node is alive and returns its agent's next steps. It reads only memory. UNKNOWN_NODE: the
// agent must register again; SUPERSEDED: it must stop.
func (r *Area) Heartbeat(ctx context.Context, in model.HeartbeatInput) (*model.Beat, error) {
	v := r.View()
	n, err := r.CallingNode(ctx, v, in.UID, in.Incarnation)
	if err != nil {
		return nil, err
	}
	r.MarkAlive(n.UID)
	now := r.Opts.Now()
	if key := model.PrincipalOf(ctx).Key; key != "" { // on a socket, it was authenticated only once
		r.KeyUses.Record(key, now)
	}
	r.Beats.recordContent(n.UID, &in, now)
	changed := r.reportsOther(n)
	if changed {
		r.conditionChecks.Add(n.UID)
	}
	if changed || n.Status == model.Unhealthy {
		r.wakeSweeper()
	}
	u := v.Allocation(n.UID)
	beat := &model.Beat{
		NextBeatIn:      r.Opts.Liveness.Interval,
		Epoch:           v.Meta().Lineage.Label(u.DesiredRevision),
		DesiredRevision: u.DesiredRevision,
		Peers:           r.network.PeersTag(v),
	}
	if u.ReportIncarnation == in.Incarnation {
		beat.ReportSequence = u.ReportSequence
	}
	return beat, nil
}

// LastSeen returns the time of a node's last heartbeat. If there was none since the server started, it is the stored
// time.
func (r *Area) LastSeen(n *model.Node) time.Time {
	if at := r.Beats.LastSeen(n.UID); !at.IsZero() {
		return state.Stamp(at)
	}
	return n.LastSeen
}

// FlushLastSeen stores the time of each node's last heartbeat, which people see after a restart. If it fails, the next
// flush stores them.
func (r *Area) FlushLastSeen(ctx context.Context) error {
	heard, stored := map[model.NodeUID]time.Time{}, map[model.NodeUID]time.Time{}
	for n := range r.View().LiveNodes() {
		if at := r.Beats.unflushed(n.UID); !at.IsZero() {
			heard[n.UID], stored[n.UID] = at, state.Stamp(at)
		}
	}
	if len(stored) == 0 {
		return nil
	}
	if err := r.Store.SaveLastSeen(ctx, stored); err != nil {
		return err
	}
	for uid, at := range heard {
		r.Beats.flushed(uid, at)
	}
	return nil
}
