package heartbeats

import (
	"context"
	"fmt"
	"time"

	"github.com/muster-cloud/muster/internal/sys/delay"
	"github.com/muster-cloud/muster/model"
	"github.com/muster-cloud/muster/server/base"
	"github.com/muster-cloud/muster/server/base/controller"
	"github.com/muster-cloud/muster/server/base/liveness"
	"github.com/muster-cloud/muster/server/base/state"
)

func (r *Area) wakeSweeper() {
	controller.Wake(r.sweeps)
}

// shortestWait is the least time until the next sweep for a node that is due. Nodes that are due within it share one.
const shortestWait = 20 * time.Millisecond

// sweepNodes checks the silence and the conditions of the nodes at each SweepInterval, whenever it is woken, and at the
// moment at which a node becomes UNHEALTHY.
func (r *Area) sweepNodes(ctx context.Context) error {
	tick := delay.Tick(r.Opts.SweepInterval)
	early := time.NewTicker(max((r.Opts.SweepInterval+2)/3, time.Millisecond)) // three ticks reach a whole interval
	defer early.Stop()
	var due <-chan time.Time
	for {
		select {
		case <-ctx.Done():
			return nil
		case <-early.C:
			if !r.saveEarly() {
				early.Stop()
			}
			continue
		case <-tick:
			tick = delay.Tick(r.Opts.SweepInterval)
		case <-r.sweeps:
		case <-due:
		}
		due = nil
		if next := r.sweepOnce(ctx); !next.IsZero() && time.Until(next) < r.Opts.SweepInterval {
			due = time.After(max(time.Until(next), shortestWait))
		}
		r.settleConditions(ctx)
		r.saveServerAddresses(ctx)
	}
}

// watchClockAndPort checks the clocks and the server's own port. It is separate from the sweeper, which may have to
// wait for a commit, and runs so often that its own pauses do not look like a suspended process.
func (r *Area) watchClockAndPort(ctx context.Context) error {
	clocksEvery := max(min(r.Opts.SweepInterval, r.Opts.Liveness.Interval/4), time.Millisecond)
	portEvery := max(r.Opts.Liveness.Interval/2, time.Millisecond)
	clocks, port := delay.Tick(clocksEvery), delay.Tick(portEvery)
	for {
		select {
		case <-ctx.Done():
			return nil
		case <-clocks:
			clocks = delay.Tick(clocksEvery)
			r.pulse.Look(time.Now())
		case <-port:
			port = delay.Tick(portEvery)
			r.probe(ctx)
		}
	}
}

func (r *Area) probe(ctx context.Context) {
	if r.Opts.Probe == nil || r.hearsAllNodes() {
		return
	}
	asked, cancel := context.WithTimeout(ctx, r.Opts.Liveness.Interval/2)
	defer cancel()
	if err := r.Opts.Probe(asked); err != nil && ctx.Err() == nil {
		r.pulse.Deaf("this server's own port does not answer, so heartbeats may not arrive: " + err.Error())
	}
}

// hearsAllNodes reports whether there are nodes, and none has missed a heartbeat. The port then needs no probe, which
// costs a TLS handshake.
func (r *Area) hearsAllNodes() (heard bool) {
	since := time.Now().Add(-r.Opts.Liveness.Interval)
	for n := range r.View().LiveNodes() {
		if heard = r.Beats.copyOf(n.UID).at.After(since); !heard {
			break
		}
	}
	return heard
}

// survey is the input of a sweep.
type survey struct {
	now      time.Time
	view     View
	believed time.Time // earliest time from which silence counts
	count    liveness.Count
	expires  bool // a node would become UNHEALTHY or be pruned
	silent   []*model.Node
	grace    bool
	next     time.Time // when the next node becomes UNHEALTHY unless it is heard; zero: there is none
}

func (r *Area) survey(now time.Time) (*survey, bool) {
	s := &survey{now: now, view: r.View()}
	r.mu.Lock()
	s.believed = r.believed
	r.mu.Unlock()
	if s.believed.IsZero() {
		return nil, false
	}
	s.grace = now.Sub(s.believed) < r.Opts.Liveness.UnhealthyAfter
	for n := range s.view.LiveNodes() {
		o := r.observation(n, now, s.believed)
		s.count.Add(r.Opts.Liveness, o)
		s.expires = s.expires || r.Opts.Liveness.Expires(o)
		if left := r.Opts.Liveness.UnhealthyAfter - o.Silence; left > 0 && (s.next.IsZero() || left < s.next.Sub(now)) {
			s.next = now.Add(left)
		}
		if r.Opts.Liveness.Overdue(o) {
			s.silent = append(s.silent, n)
		}
	}
	return s, true
}

// observation returns the silence of a node and its status for the sweeper. believed is the earliest time from which
// silence counts.
//
// If this server process has not heard the node yet, the silence that earlier processes observed is added, so the node
// can become UNHEALTHY at once. That earlier silence counts towards pruning only after this process has listened for
// two heartbeat intervals itself. A node that was UNHEALTHY before the restart stays so until a real heartbeat arrives.
func (r *Area) observation(n *model.Node, now, believed time.Time) liveness.Observed {
	beat := r.Beats.copyOf(n.UID)
	last := base.Later(beat.at, believed)
	o := liveness.Observed{
		Status: n.Status, Swept: beat.swept, Uncounted: beat.uncounted,
		Silence: now.Sub(last), PruneSilence: now.Sub(base.Later(last, beat.freshFrom)),
	}
	if !beat.at.IsZero() {
		if n.Status == model.Unhealthy { // a pause of the server is no heartbeat
			o.Silence = max(o.Silence, min(now.Sub(beat.at), r.Opts.Liveness.UnhealthyAfter))
		}
		return o
	}
	// Silence that only previous servers observed does not prune a node: it must have time to send a heartbeat to this
	// one.
	if o.Silence >= surelyHeard*r.Opts.Liveness.Interval && beat.freshFrom.IsZero() {
		o.PruneSilence += beat.earlier
	}
	if o.Silence += beat.earlier; n.Status == model.Unhealthy {
		o.Silence = max(o.Silence, r.Opts.Liveness.UnhealthyAfter) // a restart is no heartbeat
	}
	return o
}

// sweepOnce decides whether the brake or the postponement of expiry begins or ends, and which nodes get another status.
// It commits all of that together, and nothing if nothing has changed. It returns when the next node becomes UNHEALTHY
// unless it is heard, or zero.
func (r *Area) sweepOnce(ctx context.Context) time.Time {
	now := time.Now()
	r.pulse.Look(now)
	postponed := r.postpone(now)
	s, ok := r.survey(now)
	if !ok {
		return time.Time{}
	}
	r.saveSilence(s)
	turns := append(r.brakeTurn(s), r.postponementTurn(s, postponed)...)
	brake := brakeAfter(s.view, turns)
	var nodes []*model.Node
	for n := range s.view.LiveNodes() {
		if r.Opts.Liveness.Decide(r.observation(n, now, s.believed), brake).Keep {
			r.Beats.setSwept(n.UID, n.Status == model.Unhealthy)
		} else {
			nodes = append(nodes, n)
		}
	}
	if len(turns) == 0 && len(nodes) == 0 {
		return s.next
	}
	if err := r.MutateAsSystem(ctx, r.applyTransitions(turns, nodes, s.believed)); err != nil {
		r.Logger.Warn("what a sweep found was not committed; the next one tries again",
			"nodes", len(nodes), "conditions", len(turns), "err", err)
		return s.next
	}
	r.logTransitions(turns, nodes)
	return s.next
}

// logTransitions logs the transitions of a sweep.
func (r *Area) logTransitions(conditions []*model.Condition, nodes []*model.Node) {
	for _, c := range conditions {
		r.Logger.Warn("condition turned", "condition", c.Name, "to", c.Status, "reason", c.Reason)
	}
	v := r.View()
	for _, before := range nodes {
		if n := v.NodeByUID(before.UID); n != nil && n.Status != before.Status {
			r.Logger.Info("node turned", "node", n.ID, "from", before.Status, "to", n.Status, "reason", n.StatusReason)
		}
	}
}

// postpone restarts the count of silence if heartbeats could not arrive until now. It returns the reason.
func (r *Area) postpone(now time.Time) string {
	why := r.pulse.Take()
	r.mu.Lock()
	defer r.mu.Unlock()
	if why == "" || r.believed.IsZero() {
		return ""
	}
	r.believed = now
	r.Beats.forgetEarlier()
	return why
}

// postponementTurn returns the condition EXPIRY_POSTPONED if it begins or ends in this sweep. why is the reason for
// which heartbeats could not arrive since the last sweep, or "".
func (r *Area) postponementTurn(s *survey, why string) []*model.Condition {
	held := s.view.Holds(model.ExpiryPostponed)
	switch {
	case why != "" && !held:
		// It has no Until, because it is extended as long as heartbeats cannot arrive.
		return []*model.Condition{{Name: model.ExpiryPostponed, Status: model.Holds, Reason: why +
			"; no node expires until the server has received heartbeats for " +
			r.Opts.Liveness.UnhealthyAfter.String() + " again"}}
	case held && !s.grace:
		return []*model.Condition{
			{Name: model.ExpiryPostponed, Status: model.Clear, Reason: "the server has been receiving heartbeats " +
				"again for long enough"},
		}
	}
	return nil
}

// brakeTurn returns the brake's condition if it begins or ends in this sweep.
//
// The brake begins when a node is about to become UNHEALTHY or be pruned while most nodes are overdue. It ends after
// BrakeMax, or when enough nodes are heard again. It doesn't end early in the grace after a restart, in which nodes can
// look alive only because their silence counts from zero. After BrakeMax, the brake ignores the nodes that are still
// silent, or they would engage it again and never be pruned.
func (r *Area) brakeTurn(s *survey) []*model.Condition {
	held := s.view.Holds(model.Brake)
	since := r.brakingSince(held, s.now)
	switch {
	case !held && s.expires && s.count.Brakes():
		until := state.Stamp(r.Opts.Now()).Add(r.Opts.Liveness.BrakeMax)
		return []*model.Condition{{
			Name: model.Brake, Status: model.Holds, Until: &until,
			Reason: fmt.Sprintf("%d of %d nodes fell silent together: partition protection prunes no node until they "+
				"return, you run muster brake release, or %s have passed", s.count.Overdue, s.count.Nodes,
				r.Opts.Liveness.BrakeMax),
		}}
	case held && s.now.Sub(since) >= r.Opts.Liveness.BrakeMax:
		r.freshen(s, true)
		return []*model.Condition{
			{
				Name:   model.Brake,
				Status: model.Clear,
				Reason: fmt.Sprintf("partition protection has reached its limit of %s; "+
					"nodes that stay silent are pruned in %s",
					r.Opts.Liveness.BrakeMax, r.Opts.Liveness.PruneAfter),
			},
		}
	case held && !s.grace && !s.count.Brakes():
		r.freshen(s, false)
		return []*model.Condition{{Name: model.Brake, Status: model.Clear, Reason: fmt.Sprintf("%d of %d nodes send "+
			"heartbeats",
			s.count.Nodes-s.count.Overdue, s.count.Nodes)}}
	}
	return nil
}

// brakeAfter returns whether the brake holds after these transitions.
func brakeAfter(v View, turns []*model.Condition) bool {
	for _, c := range turns {
		if c.Name == model.Brake {
			return c.Status == model.Holds
		}
	}
	return v.Holds(model.Brake)
}

// brakingSince returns since when this server has seen the brake hold.
func (r *Area) brakingSince(held bool, now time.Time) time.Time {
	r.mu.Lock()
	defer r.mu.Unlock()
	switch {
	case !held:
		r.braking = time.Time{}
	case r.braking.IsZero():
		r.braking = now
	}
	return r.braking
}

// freshen restarts the prune clock of the nodes that are silent when the brake ends.
func (r *Area) freshen(s *survey, uncounted bool) {
	for _, n := range s.silent {
		r.Beats.freshen(n.UID, s.now, uncounted)
	}
}

// applyTransitions commits the transitions of a sweep. It evaluates each node again, because a heartbeat may have
// arrived.
func (r *Area) applyTransitions(
	conditions []*model.Condition, nodes []*model.Node, believed time.Time,
) state.Mutation {
	return func(v View, w *Writes) error {
		brake := brakeAfter(v, conditions)
		for _, c := range conditions {
			if v.Holds(c.Name) != (c.Status == model.Holds) {
				next := *c
				next.Since = state.Stamp(r.Opts.Now())
				w.Condition(&next)
			}
		}
		for _, seen := range nodes {
			n := v.NodeByUID(seen.UID)
			if n == nil || !n.Live() {
				continue
			}
			if d := r.Opts.Liveness.Decide(r.observation(n, time.Now(), believed), brake); !d.Keep {
				r.TakeNodeOut(v, w, n, d.Status, d.Reason)
			}
		}
		return nil
	}
}

// ReleaseBrake ends the brake. Nodes that are still silent are pruned only after another PruneAfter, and the brake
// ignores them until their next heartbeat. CONFLICT: the brake does not hold.
func (r *Area) ReleaseBrake(ctx context.Context, reason string) (*model.Condition, int64, error) {
	if err := base.RequireAllNodes(ctx); err != nil {
		return nil, 0, err
	}
	if err := model.CheckText("reason", reason, model.MaxReasonBytes); err != nil {
		return nil, 0, err
	}
	if reason == "" {
		reason = "released by " + model.PrincipalOf(ctx).Name
	}
	if s, ok := r.survey(time.Now()); ok && s.view.Holds(model.Brake) {
		r.freshen(s, true)
	}
	return r.MutateObject(ctx, func(v View, w *Writes) (*model.Condition, error) {
		if !v.Holds(model.Brake) {
			return nil, model.Errorf(model.Conflict, "partition protection is off: there is nothing to release")
		}
		c := &model.Condition{Name: model.Brake, Status: model.Clear, Reason: reason, Since: state.Stamp(r.Opts.Now())}
		w.Condition(c)
		return c, nil
	})
}

// ListeningSince returns since when agents can reach the server, and whether they can.
func (r *Area) ListeningSince() (time.Time, bool) {
	r.mu.Lock()
	defer r.mu.Unlock()
	return r.listening, !r.listening.IsZero()
}

// Listening records that agents can reach the server from now on. Silence and the start-up grace count from this time.
func (r *Area) Listening() {
	r.mu.Lock()
	defer r.mu.Unlock()
	if r.listening.IsZero() {
		r.listening = time.Now()
		r.believed = r.listening
	}
}
