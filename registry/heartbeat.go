package registry

import (
	"context"
	"sync"
	"time"

	"github.com/muster-cloud/muster/model"
	"github.com/muster-cloud/muster/registry/internal/state"
)

// beats records the last heartbeat of each node. It is not part of the state, so a heartbeat waits for no commit.
type beats struct {
	mu   sync.RWMutex
	last map[model.NodeUID]*beat
}

type beat struct {
	mu      sync.Mutex
	at      time.Time // with its monotonic part, to measure durations
	flushed time.Time
	skew    *time.Duration          // how far the node's clock is ahead
	usage   *usage                  // nil: not reported
	volumes []model.VolumeDirectory // of the newest report
	// conditions of the newest heartbeat; nil when there was none since the server started.
	conditions []model.NodeCondition
	swept      bool // the last sweep found the node UNHEALTHY
	stopped    bool // the agent announced that it stops, and has sent nothing since
	owes       bool // the node has not reported its instances since the registry was opened
	// earlier is the silence that previous runs of the server observed; 0 after the first heartbeat.
	earlier time.Duration
	// freshFrom restarts the prune clock of a node that was silent when the brake ended. While uncounted is set, the
	// brake ignores the node; the next heartbeat clears both.
	freshFrom time.Time
	uncounted bool
}

func (b *beats) of(uid model.NodeUID) *beat {
	b.mu.RLock()
	defer b.mu.RUnlock()
	return b.last[uid]
}

// stamp records a heartbeat and reports whether it is the first since the server started.
func (b *beats) stamp(uid model.NodeUID, at time.Time) (first bool) {
	one := b.make(uid)
	one.mu.Lock()
	defer one.mu.Unlock()
	first = one.at.IsZero()
	one.at, one.uncounted, one.freshFrom, one.stopped, one.earlier = at, false, time.Time{}, false, 0
	return first
}

// stop records that the node's agent stops.
func (b *beats) stop(uid model.NodeUID) {
	one := b.make(uid)
	one.mu.Lock()
	defer one.mu.Unlock()
	one.stopped = true
}

// hasStopped reports whether the node's agent announced that it stops, and has sent nothing since.
func (b *beats) hasStopped(uid model.NodeUID) bool {
	one := b.of(uid)
	if one == nil {
		return false
	}
	one.mu.Lock()
	defer one.mu.Unlock()
	return one.stopped
}

// heard records that a node is alive. The first time after the server's start, it wakes the publish policy, because the
// node's entries may be refreshed from now on.
func (r *Registry) heard(uid model.NodeUID) {
	first := r.beats.stamp(uid, time.Now())
	r.silent.end(uid)
	if !first {
		return
	}
	select {
	case r.recheck <- struct{}{}:
	default:
	}
}

func (b *beats) make(uid model.NodeUID) *beat {
	if one := b.of(uid); one != nil {
		return one
	}
	b.mu.Lock()
	defer b.mu.Unlock()
	if b.last == nil {
		b.last = map[model.NodeUID]*beat{}
	}
	if b.last[uid] == nil {
		b.last[uid] = &beat{}
	}
	return b.last[uid]
}

// freshen restarts the prune clock of a silent node. With uncounted, the brake ignores the node until its next
// heartbeat.
func (b *beats) freshen(uid model.NodeUID, now time.Time, uncounted bool) {
	one := b.make(uid)
	one.mu.Lock()
	defer one.mu.Unlock()
	one.freshFrom, one.uncounted = now, one.uncounted || uncounted
}

// setSwept records whether a sweep found the node UNHEALTHY.
func (b *beats) setSwept(uid model.NodeUID, swept bool) {
	if one := b.of(uid); one != nil || swept {
		one = b.make(uid)
		one.mu.Lock()
		one.swept = swept
		one.mu.Unlock()
	}
}

// copyOf returns the record of a node, or zero values when there is none.
func (b *beats) copyOf(uid model.NodeUID) (c struct {
	at, freshFrom    time.Time
	skew             *time.Duration
	swept, uncounted bool
	earlier          time.Duration
},
) {
	if one := b.of(uid); one != nil {
		one.mu.Lock()
		defer one.mu.Unlock()
		c.at, c.freshFrom, c.skew, c.swept, c.uncounted, c.earlier = one.at, one.freshFrom, one.skew, one.swept, one.uncounted, one.earlier
	}
	return c
}

// reported records that a node has reported its instances.
func (b *beats) reported(uid model.NodeUID) {
	one := b.make(uid)
	one.mu.Lock()
	defer one.mu.Unlock()
	one.owes = false
}

// owesReport reports whether a node that was known when the registry was opened has not reported its instances since.
func (b *beats) owesReport(uid model.NodeUID) bool {
	one := b.of(uid)
	if one == nil {
		return false
	}
	one.mu.Lock()
	defer one.mu.Unlock()
	return one.owes
}

func (b *beats) setSkew(uid model.NodeUID, skew time.Duration) {
	one := b.make(uid)
	one.mu.Lock()
	defer one.mu.Unlock()
	one.skew = &skew
}

func (b *beats) forget(uid model.NodeUID) {
	b.mu.Lock()
	defer b.mu.Unlock()
	delete(b.last, uid)
}

// seen returns the time of the node's last heartbeat since the server started, or zero when there was none.
func (b *beats) seen(uid model.NodeUID) time.Time { return b.copyOf(uid).at }

// Heartbeat records that a node is alive and returns its agent's next steps. It reads only memory. UNKNOWN_NODE: the
// agent must register again; SUPERSEDED: it must stop.
func (r *Registry) Heartbeat(ctx context.Context, in model.HeartbeatInput) (*model.Beat, error) {
	v := r.View()
	n, err := r.speaker(ctx, v, in.UID, in.Incarnation)
	if err != nil {
		return nil, err
	}
	r.heard(n.UID)
	if key := model.PrincipalOf(ctx).Key; key != "" { // on a socket, it was authenticated only once
		r.used.stamp(key, r.opts.Now())
	}
	if in.Stopping {
		r.beats.stop(n.UID)
	}
	if in.SentAt != nil {
		r.beats.setSkew(n.UID, in.SentAt.Sub(r.opts.Now()))
	}
	if in.Usage != nil {
		r.beats.setUsage(n.UID, newUsage(in.Usage, in.SentAt, time.Now()))
	}
	if !in.Stopping { // the heartbeat of a stopping agent has no conditions
		r.beats.setConditions(n.UID, reportedConditions(in.Conditions))
	}
	changed := r.reportsOther(n)
	if changed {
		r.conditionChecks.add(n.UID)
	}
	if changed || n.Status == model.Unhealthy {
		r.wakeSweeper()
	}
	u := v.Allocation(n.UID)
	beat := &model.Beat{NextBeatIn: r.opts.Liveness.Interval, Epoch: v.Meta().Lineage.Label(u.DesiredRevision), DesiredRevision: u.DesiredRevision, Peers: r.peersTag(v)}
	if u.ReportIncarnation == in.Incarnation {
		beat.ReportSequence = u.ReportSequence
	}
	return beat, nil
}

func unknownNode(uid model.NodeUID) *model.Error {
	return model.Errorf(model.UnknownNode, "no node with the uid %q is registered: register the node again", uid)
}

func superseded(n *model.Node) *model.Error {
	return model.Errorf(model.Superseded,
		"node %s was registered by a newer agent process (incarnation %[2]d): stop this agent; "+
			"if no other one runs and its state directory is an older copy, "+
			`set "incarnation" in agent.json to %[2]d and start it again`,
		n.ID, n.Incarnation)
}

// LastSeen returns the time of a node's last heartbeat. If there was none since the server started, it is the stored
// time.
func (r *Registry) LastSeen(n *model.Node) time.Time {
	if at := r.beats.seen(n.UID); !at.IsZero() {
		return state.Stamp(at)
	}
	return n.LastSeen
}

// flushLastSeen stores the time of each node's last heartbeat, which people see after a restart. If it fails, the next
// flush stores them.
func (r *Registry) flushLastSeen(ctx context.Context) error {
	heard, stored := map[model.NodeUID]time.Time{}, map[model.NodeUID]time.Time{}
	for n := range r.View().LiveNodes() {
		if at := r.beats.unflushed(n.UID); !at.IsZero() {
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
		r.beats.flushed(uid, at)
	}
	return nil
}

// unflushed returns the time of the node's last heartbeat if it has not been stored yet, otherwise zero.
func (b *beats) unflushed(uid model.NodeUID) time.Time {
	one := b.of(uid)
	if one == nil {
		return time.Time{}
	}
	one.mu.Lock()
	defer one.mu.Unlock()
	if !one.at.After(one.flushed) {
		return time.Time{}
	}
	return one.at
}

// flushed records that a heartbeat's time has been stored.
func (b *beats) flushed(uid model.NodeUID, at time.Time) {
	if one := b.of(uid); one != nil {
		one.mu.Lock()
		defer one.mu.Unlock()
		one.flushed = at
	}
}
