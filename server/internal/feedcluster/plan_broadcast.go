package feedcluster

import (
	"context"
	"errors"
	"fmt"
	"slices"
	"time"

	"github.com/muster-cloud/muster/internal/sys/delay"
	"github.com/muster-cloud/muster/server/internal/quorum"
)

// callFactor is the number of election timeouts in which a Host has to answer a plan.
const callFactor = 3

// answer is the result of the last call of a Host.
type answer struct {
	report
	plan uint64 // the number of the plan that it was sent
	err  error
	busy bool // a call is under way
}

// setPlan makes a new plan, and begins to broadcast it.
func (m *Mover) setPlan(current, next layout, paused bool) {
	m.mu.Lock()
	m.plan = plan{Term: m.lead.Term(), Number: m.host.plans.Add(1), Current: current, Next: next, Paused: paused}
	m.mu.Unlock()
	m.broadcastPlan()
}

func (m *Mover) currentPlan() plan {
	m.mu.Lock()
	defer m.mu.Unlock()
	return m.plan
}

// broadcastPlan sends the plan to each server that is not being called, and does not wait. A server that was just
// removed gets it too, because it may still have clients.
func (m *Mover) broadcastPlan() {
	if !m.lead.Holds() {
		return
	}
	peers := m.group.Peers()
	m.mu.Lock()
	defer m.mu.Unlock()
	p := m.plan
	for _, to := range slices.Concat(peers, p.Current.Hosts) {
		if m.answers[to.ID] == nil {
			m.answers[to.ID] = &answer{}
		}
		a := m.answers[to.ID]
		if a.busy || m.life.Err() != nil {
			continue
		}
		a.busy = true
		m.calls.Go(func() {
			r, err := m.call(to, p)
			m.mu.Lock()
			defer m.mu.Unlock()
			*a = answer{report: r, plan: p.Number, err: err}
		})
	}
}

func (m *Mover) call(to quorum.Peer, p plan) (r report, err error) {
	if to.ID == m.group.Self().ID {
		return m.host.take(p)
	}
	ctx, cancel := context.WithTimeout(m.life, callFactor*max(m.group.Timeout, time.Second))
	defer cancel()
	err = m.group.Call(ctx, to, PlanPath, p, &r)
	return r, err
}

// reports returns the answers of those servers that follow the present plan. Its error names a failed call.
func (m *Mover) reports(of []quorum.Peer) (all []report, err error) {
	m.mu.Lock()
	defer m.mu.Unlock()
	for _, p := range of {
		switch a := m.answers[p.ID]; {
		case a == nil || a.plan != m.plan.Number:
		case a.err != nil:
			err = fmt.Errorf("%s does not answer: %w", p.ID.Name(), a.err)
		default:
			all = append(all, a.report)
		}
	}
	return all, err
}

func (m *Mover) hasFailed(p quorum.Peer) bool {
	m.mu.Lock()
	defer m.mu.Unlock()
	a := m.answers[p.ID]
	return a != nil && a.err != nil
}

// refreshAnswers waits until each of some servers has answered a new call, or that call has failed.
func (m *Mover) refreshAnswers(hosts []quorum.Peer) {
	p := m.currentPlan()
	m.setPlan(p.Current, p.Next, p.Paused)
	pending := func(to quorum.Peer) bool {
		m.mu.Lock()
		defer m.mu.Unlock()
		a := m.answers[to.ID]
		return a == nil || a.plan != m.plan.Number
	}
	for slices.ContainsFunc(hosts, pending) && delay.Sleep(m.life, retryPause) {
		m.broadcastPlan()
	}
}

// await waits until some servers follow the plan, and their reports satisfy a condition unless that is nil.
func (m *Mover) await(ctx context.Context, hosts []quorum.Peer, holds func([]report) bool) error {
	for {
		all, err := m.reports(hosts)
		if err != nil || len(all) == len(hosts) && (holds == nil || holds(all)) {
			return err
		}
		if m.broadcastPlan(); !delay.Sleep(ctx, retryPause) {
			return errors.Join(context.Cause(ctx), m.problems(hosts))
		}
	}
}

// problems returns what is wrong with the NATS servers of some hosts.
func (m *Mover) problems(of []quorum.Peer) (err error) {
	m.mu.Lock()
	defer m.mu.Unlock()
	for _, p := range of {
		if a := m.answers[p.ID]; a != nil && a.Problem != "" {
			err = errors.Join(err, fmt.Errorf("the server %s: %s", p.ID.Name(), a.Problem))
		}
	}
	return err
}
