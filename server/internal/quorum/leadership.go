package quorum

import (
	"cmp"
	"context"
	"errors"
	"slices"
	"sync/atomic"
	"time"

	"github.com/hashicorp/raft"

	"github.com/muster-cloud/muster/internal/sys/delay"
)

// Leadership is a time in which this server may run the registry.
type Leadership struct {
	// Context ends with the leadership.
	context.Context
	end   context.CancelFunc
	g     *Group
	term  uint64
	lease atomic.Pointer[time.Time] // until when a majority has confirmed it; nil: not yet, or it is handing over
	// yields is set while it hands over.
	yields atomic.Bool
	files  fileReplication
	keys   keyRotation
	// problems has the argument of SetProblems.
	problems atomic.Pointer[map[string][]string]
	// failure has the argument of SetFailure.
	failure atomic.Pointer[error]
}

// Holds reports whether a majority has confirmed the leadership a moment ago. Otherwise another server may have been
// elected, for example while this one was suspended, and this one must not answer from its memory.
func (r *Leadership) Holds() bool {
	until := r.lease.Load()
	return until != nil && time.Now().Before(*until) && !r.yields.Load() && r.Err() == nil
}

// Term returns raft's term of the leadership.
func (r *Leadership) Term() uint64 { return r.term }

// End ends the leadership, for example because the registry cannot be opened. Another server leads then, if one can.
func (r *Leadership) End() {
	r.Yield()
	r.end()
}

// contact is the leader that a member knows.
type contact struct {
	context.Context // ends when the member knows another leader, or none
	end             context.CancelFunc
	leader          Peer // zero: none
	since           time.Time
}

func newContact(life context.Context, leader Peer) *contact {
	ctx, end := context.WithCancel(life)
	return &contact{ctx, end, leader, time.Now()}
}

// Leader returns the leader that this member knows, or the zero Peer, and a context that ends when that changes.
func (g *Group) Leader() (Peer, context.Context) {
	c := g.contact.Load()
	return c.leader, c
}

// Leaderless returns for how long this member has known no leader.
func (g *Group) Leaderless() time.Duration {
	if c := g.contact.Load(); c.leader.ID == "" {
		return time.Since(c.since)
	}
	return 0
}

// Await waits until a condition holds that depends on the leader or its leadership. It returns false if ctx ends first.
func (g *Group) Await(ctx context.Context, holds func() bool) bool {
	return g.changed.await(ctx, holds)
}

// Notify has Await check its conditions.
func (g *Group) Notify() { g.changed.raise() }

// observe follows raft's elections until the group ends.
func (g *Group) observe(leading <-chan bool) {
	seen := make(chan raft.Observation, 1) // one is enough to look at the present state
	g.raft.RegisterObserver(raft.NewObserver(seen, false, func(o *raft.Observation) bool {
		switch o.Data.(type) {
		case raft.LeaderObservation, raft.RaftState:
			return true
		}
		return false
	}))
	for {
		g.noteLeader()
		g.changed.raise()
		select {
		case <-g.life.Done():
			return
		case <-seen:
		case leads := <-leading:
			if r := g.leadership.Load(); r != nil && (!leads || r.term != g.raft.CurrentTerm()) {
				r.end()
			}
		}
	}
}

// noteLeader updates the contact.
func (g *Group) noteLeader() {
	at, id := g.raft.LeaderWithID()
	// Raft handles heartbeats concurrently with elections. A late one from the former leader makes a candidate record
	// that leader again, and keep it for as long as no election succeeds.
	if g.raft.State() == raft.Candidate {
		at, id = "", ""
	}
	now, before := Peer{ID: ID(id), Address: string(at)}, g.contact.Load()
	if now == before.leader {
		return
	}
	g.contact.Store(newContact(g.life, now))
	before.end()
	if now.ID == "" {
		return
	}
	if now.ID != g.self.ID {
		g.followed.Store(&now.ID)
	}
	g.mu.Lock()
	defer g.mu.Unlock()
	if r := g.reports[now.ID]; r != nil {
		r.failures = 0 // they may be from before it returned
	}
	g.Logger.Info("the servers have a leader", "leader", now.ID.Name())
}

// Lead waits until this server is elected and its database has all committed entries. A member that cannot run the
// registry hands over to another. Call Lead again only after the last leadership has ended.
func (g *Group) Lead(ctx context.Context) (*Leadership, error) {
	ctx, cancel := context.WithCancel(ctx)
	defer cancel()
	defer context.AfterFunc(g.life, cancel)()
	for g.Await(ctx, func() bool { return g.raft.State() == raft.Leader }) && ctx.Err() == nil {
		r := &Leadership{g: g, term: g.raft.CurrentTerm()}
		r.Context, r.end = context.WithCancel(g.life)
		g.leadership.Store(r)
		context.AfterFunc(r, func() {
			g.leadership.CompareAndSwap(r, nil)
			g.changed.raise()
		})
		if g.prepare(ctx, r) {
			g.running.Go(func() { g.manage(r) })
			g.running.Go(func() { g.watchDisk(r) })
			g.running.Go(r.rotateKeys)
			return r, nil
		}
		if r.End(); g.raft.State() == raft.Leader {
			delay.Sleep(ctx, g.Timeout/5)
		}
	}
	return nil, errors.Join(ctx.Err(), context.Cause(g.life))
}

// prepare reports whether this server can begin a leadership.
func (g *Group) prepare(ctx context.Context, r *Leadership) bool {
	confirming, cancel := context.WithTimeout(ctx, 10*g.Timeout)
	defer cancel()
	g.pollAll()
	confirmed := g.Await(confirming, func() bool { return r.Holds() || r.Err() != nil || g.raft.State() != raft.Leader })
	if !confirmed || !r.Holds() || g.Database == nil {
		return false
	}
	g.awaitPredecessor(confirming)
	if len(g.successors(true)) > 0 || g.raft.Barrier(g.Timeout).Error() != nil || g.raft.CurrentTerm() != r.term {
		return false
	}
	// The barrier has waited for all earlier entries to reach a majority, which can take long on a slow link.
	applying, cancel := context.WithTimeout(ctx, 10*g.Timeout)
	defer cancel()
	return g.awaitApplied(applying, g.progress.committed.Load()) && r.Err() == nil
}

// awaitPredecessor gives the previous leader a moment to stop, if it would get the leadership back. That is so at the
// end of an upgrade: it hands over while it still answers, and is the last member with the older format.
func (g *Group) awaitPredecessor(ctx context.Context) {
	previous := g.followed.Load()
	isPrevious := func(member memberState) bool { return previous != nil && member.ID == *previous }
	deadline := time.Now().Add(2 * g.Timeout)
	for slices.ContainsFunc(g.successors(true), isPrevious) && time.Now().Before(deadline) {
		g.pollAll()
		if !delay.Sleep(ctx, g.Timeout/10) {
			return
		}
	}
}

// successors returns the members that could lead next, the best first. With better, they must be better than this one:
// it has a problem, writes a format that they cannot read, or lacks room for files.
func (g *Group) successors(better bool) []memberState {
	own := g.status()
	able := slices.DeleteFunc(g.memberStates(), func(s memberState) bool {
		hasMoreFiles := own.LacksRoom && !s.status.LacksRoom && s.status.Format == own.Format
		hasProblem := s.status.Problem != "" || g.describeOutdated(s.status) != ""
		return s.ID == g.self.ID || !s.Votes || s.ID.VoteOnly() || !s.answers || hasProblem ||
			better && own.Problem == "" && s.status.Format >= own.Format && !hasMoreFiles
	})
	slices.SortFunc(able, func(a, b memberState) int {
		return cmp.Or(cmp.Compare(a.status.Format, b.status.Format), cmp.Compare(b.status.Applied, a.status.Applied))
	})
	return able
}

// Yield hands the leadership over, if another member can take it.
func (r *Leadership) Yield() {
	g := r.g
	if r.yields.Swap(true) {
		return
	}
	defer r.yields.Store(false)
	for _, to := range r.heirs() {
		if r.Err() != nil || g.raft.State() != raft.Leader {
			return
		}
		r.lease.Store(nil) // the other member is elected without waiting
		err := g.raft.LeadershipTransferToServer(raft.ServerID(to.ID), raft.ServerAddress(to.Address)).Error()
		if err == nil {
			g.Logger.Info("this server has handed the leadership over", "to", to.ID.Name())
			return
		}
		g.Logger.Info("the leadership was not handed over", "to", to.ID.Name(), "err", err)
	}
}

// heirs polls the successors and returns them, the silent ones last. A hand-over to a member that has just been cut off
// blocks all further ones until its call times out.
func (r *Leadership) heirs() []memberState {
	g, began := r.g, time.Now()
	silent := func(s memberState) bool { return s.asked.Before(began) }
	ctx, cancel := context.WithTimeout(r, g.Timeout/2)
	defer cancel()
	g.pollAll()
	g.Await(ctx, func() bool {
		all := g.successors(false)
		return len(all) < 2 || !silent(all[0]) || g.raft.State() != raft.Leader
	})
	all := g.successors(false)
	answering := slices.DeleteFunc(slices.Clone(all), silent)
	return append(answering, slices.DeleteFunc(all, func(s memberState) bool { return !silent(s) })...)
}

// manage does the work of a leader until its leadership ends.
func (g *Group) manage(r *Leadership) {
	for g.startFileCopies(r); delay.Sleep(r, g.Timeout/2); g.startFileCopies(r) {
		if !g.stalled.Load() && len(g.successors(true)) > 0 { // raft cannot hand over while its disk hangs
			r.End()
			return
		}
		g.adjustVotes(r)
	}
}
