package agent_test

import (
	"context"
	"errors"
	"slices"
	"sync"
	"testing"
	"time"

	"github.com/muster-cloud/muster/model"
)

// router remembers the tags of the peers that it was given.
type router struct {
	mu   sync.Mutex
	tags []string
	err  error
}

func (r *router) Route(_ context.Context, peers *model.Peers) error {
	r.mu.Lock()
	defer r.mu.Unlock()
	r.tags = append(r.tags, peers.Tag)
	return r.err
}

func (r *router) since(n int) []string {
	r.mu.Lock()
	defer r.mu.Unlock()
	return slices.Clone(r.tags[n:])
}

func (r *router) fail(err error) {
	r.mu.Lock()
	defer r.mu.Unlock()
	r.err = err
}

// The agent applies its routes with every heartbeat, but fetches the peers again only when their tag changes.
func TestAgent_FetchesPeersOnlyWhenTheyMoved(t *testing.T) {
	play(t, func(t *testing.T, w *world) {
		r := &router{}
		w.router = r
		w.cloud.peers.Tag = "one"
		w.start()
		if got := r.since(0); !slices.Equal(got, []string{"one"}) {
			t.Errorf("with the registration it routed by %v", got)
		}
		pass(10 * time.Minute)
		if n := len(w.cloud.times("Peers")); n != 1 {
			t.Errorf("in an idle cluster it asked for the peers %d times", n)
		}
		if got := r.since(0); len(got) < 60 || slices.ContainsFunc(got, func(tag string) bool { return tag != "one" }) {
			t.Errorf("in ten minutes it looked at the routes by %v, want it with each beat", got)
		}
		w.cloud.with(func() { w.cloud.peers.Tag = "two" })
		before := len(r.since(0))
		pass(11 * time.Second)
		if got, n := r.since(before), len(w.cloud.times("Peers")); len(got) == 0 || got[0] != "two" || n != 2 {
			t.Errorf("after the peers moved it routed by %v and had asked %d times", got, n)
		}
	})
}

// If the router fails, the agent retries before the next heartbeat, and returns to once per heartbeat when it works.
func TestAgent_TriesRoutesAgain(t *testing.T) {
	play(t, func(t *testing.T, w *world) {
		r := &router{err: errors.New("no")}
		w.router = r
		w.cloud.peers.Tag = "one"
		w.start()
		pass(8 * time.Second)
		if n := len(r.since(0)); n < 3 {
			t.Errorf("it tried %d times before the first beat", n)
		}
		r.fail(nil)
		pass(10 * time.Second)
		before := len(r.since(0))
		pass(30 * time.Second)
		if n := len(r.since(before)); n < 3 || n > 4 {
			t.Errorf("once that works it goes on %d times in half a minute", n)
		}
		w.cloud.with(func() { w.cloud.known = false })
		pass(15 * time.Second)
		if n := len(w.cloud.registrations()); n != 2 {
			t.Errorf("it registered %d times", n)
		}
	})
}

func TestAgent_WithoutARouterAsksForNoPeers(t *testing.T) {
	play(t, func(t *testing.T, w *world) {
		w.cloud.peers.Tag = "one"
		w.start()
		pass(time.Minute)
		if n := len(w.cloud.times("Peers")); n != 0 {
			t.Errorf("it asked %d times", n)
		}
	})
}

// repairingRouter finds problems that it cannot repair.
type repairingRouter struct {
	router
	conditions []model.NodeConditionInput
	repairs    int
}

func (r *repairingRouter) Repair(context.Context, string) []model.NodeConditionInput {
	r.mu.Lock()
	defer r.mu.Unlock()
	r.repairs++
	return r.conditions
}

func (r *repairingRouter) repaired() int {
	r.mu.Lock()
	defer r.mu.Unlock()
	return r.repairs
}

// Heartbeats carry the router's conditions, sorted by code and object, until the router clears them.
func TestAgent_ReportsConditionsWithItsBeats(t *testing.T) {
	play(t, func(t *testing.T, w *world) {
		r := &repairingRouter{conditions: []model.NodeConditionInput{{Code: "B"}, {Code: "A", Object: "svc-2"}, {Code: "A", Object: "svc-1"}}}
		w.router = r
		w.start()
		told := func() (all []string) {
			w.cloud.with(func() {
				if w.cloud.beat.Conditions == nil {
					return
				}
				for _, c := range *w.cloud.beat.Conditions {
					all = append(all, c.Code+c.Object)
				}
			})
			return all
		}
		pass(11 * time.Second)
		if got := told(); !slices.Equal(got, []string{"Asvc-1", "Asvc-2", "B"}) {
			t.Errorf("the heartbeat reports %q", got)
		}
		r.mu.Lock()
		r.conditions = nil
		r.mu.Unlock()
		pass(21 * time.Second)
		if got := told(); len(got) != 0 {
			t.Errorf("once all is well the heartbeat reports %q", got)
		}
	})
}

// The agent keeps repairing its network while the server is unreachable, both before and after it has registered.
func TestAgent_RepairsItsNetworkWithoutTheRegistry(t *testing.T) {
	play(t, func(t *testing.T, w *world) {
		r := &repairingRouter{}
		w.router = r
		w.cloud.with(func() { w.cloud.fail = unavailable("") })
		w.start()
		pass(time.Minute)
		if n := r.repaired(); n < 5 {
			t.Errorf("before it was registered it repaired %d times in a minute", n)
		}
		w.cloud.with(func() { w.cloud.fail = nil })
		pass(time.Minute)
		w.cloud.with(func() { w.cloud.fail = unavailable("") })
		before := r.repaired()
		pass(time.Minute)
		if n := r.repaired() - before; n < 5 {
			t.Errorf("after the registry went away it repaired %d times in a minute", n)
		}
	})
}

// watchingRouter is told of a change by a test.
type watchingRouter struct {
	repairingRouter
	changes chan struct{}
}

func (r *watchingRouter) Watch(ctx context.Context, changed func()) {
	for {
		select {
		case <-ctx.Done():
			return
		case <-r.changes:
			changed()
		}
	}
}

// When the router signals a change of the network, the agent repairs it without waiting for the next heartbeat.
func TestAgent_RepairsItsNetworkAtOnce(t *testing.T) {
	play(t, func(t *testing.T, w *world) {
		r := &watchingRouter{changes: make(chan struct{})}
		w.router = r
		w.start()
		pass(11 * time.Second)
		before := r.repaired()
		r.changes <- struct{}{}
		pass(time.Millisecond)
		if n := r.repaired(); n != before+1 {
			t.Errorf("after a change it repaired %d times, want once, before the next heartbeat", n-before)
		}
	})
}
