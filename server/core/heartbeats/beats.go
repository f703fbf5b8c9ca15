package heartbeats

import (
	"sync"
	"time"

	"github.com/muster-cloud/muster/model"
)

// beats records the last heartbeat of each node. It is not part of the state, so a heartbeat waits for no commit.
type beats struct {
	mu   sync.RWMutex
	last map[model.NodeUID]*beat
}

type beat struct {
	mu       sync.Mutex
	at       time.Time // with its monotonic part, to measure durations
	regained time.Time // the first heartbeat since the last one that was missed, or since the server started
	flushed  time.Time
	skew     *time.Duration // how far the node's clock is ahead
	usage    *usage         // nil: not reported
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

// stamp records a heartbeat and reports whether it is the first since the server started. After a longer gap
// than longestGap, a heartbeat was missed.
func (b *beats) stamp(uid model.NodeUID, at time.Time, longestGap time.Duration) (first bool) {
	one := b.make(uid)
	one.mu.Lock()
	defer one.mu.Unlock()
	first = one.at.IsZero()
	if first || at.Sub(one.at) > longestGap {
		one.regained = at
	}
	one.at, one.uncounted, one.freshFrom, one.stopped, one.earlier = at, false, time.Time{}, false, 0
	return first
}

// recordContent stores what a heartbeat says, after stamp.
func (b *beats) recordContent(uid model.NodeUID, in *model.HeartbeatInput, now time.Time) {
	one := b.make(uid)
	one.mu.Lock()
	defer one.mu.Unlock()
	if in.Stopping { // the heartbeat of a stopping agent has no conditions
		one.stopped = true
	} else {
		one.conditions = reportedConditions(in.Conditions)
	}
	if in.SentAt != nil {
		one.skew = new(in.SentAt.Sub(now))
	}
	if in.Usage != nil {
		u := newUsage(in.Usage, in.SentAt, one.at)
		u.holdPeaks(one.usage)
		one.usage = u
	}
}

// HasStopped reports whether the node's agent announced that it stops, and has sent nothing since.
func (b *beats) HasStopped(uid model.NodeUID) bool {
	one := b.of(uid)
	if one == nil {
		return false
	}
	one.mu.Lock()
	defer one.mu.Unlock()
	return one.stopped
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

// Record is a copy of what the server has heard from a node. The fields mean the same as in beat.
type Record struct {
	at, freshFrom    time.Time
	regained         time.Time
	skew             *time.Duration
	swept, uncounted bool
	earlier          time.Duration
}

// copyOf returns the record of a node, or zero values when there is none.
func (b *beats) copyOf(uid model.NodeUID) (c Record) {
	if one := b.of(uid); one != nil {
		one.mu.Lock()
		defer one.mu.Unlock()
		c = Record{
			at:        one.at,
			freshFrom: one.freshFrom,
			regained:  one.regained,
			skew:      one.skew,
			swept:     one.swept,
			uncounted: one.uncounted,
			earlier:   one.earlier,
		}
	}
	return c
}

// MarkReported records that a node has reported its instances.
func (b *beats) MarkReported(uid model.NodeUID) {
	one := b.make(uid)
	one.mu.Lock()
	defer one.mu.Unlock()
	one.owes = false
}

// OwesReport reports whether a node that was known when the registry was opened has not reported its instances since.
func (b *beats) OwesReport(uid model.NodeUID) bool {
	one := b.of(uid)
	if one == nil {
		return false
	}
	one.mu.Lock()
	defer one.mu.Unlock()
	return one.owes
}

// Forget deletes the record of a node.
func (b *beats) Forget(uid model.NodeUID) {
	b.mu.Lock()
	defer b.mu.Unlock()
	delete(b.last, uid)
}

// LastSeen returns the time of the node's last heartbeat since the server started, or zero when there was none.
func (b *beats) LastSeen(uid model.NodeUID) time.Time { return b.copyOf(uid).at }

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

// conditions returns the conditions of a node's newest heartbeat. ok is false when there was none since the server
// started.
func (b *beats) conditions(uid model.NodeUID) (reported []model.NodeCondition, ok bool) {
	one := b.of(uid)
	if one == nil {
		return nil, false
	}
	one.mu.Lock()
	defer one.mu.Unlock()
	return one.conditions, one.conditions != nil
}

// forgetEarlier deletes the silence that previous servers observed, because heartbeats may have been missed.
func (b *beats) forgetEarlier() {
	b.mu.RLock()
	defer b.mu.RUnlock()
	for _, one := range b.last {
		one.mu.Lock()
		one.earlier = 0
		one.mu.Unlock()
	}
}
