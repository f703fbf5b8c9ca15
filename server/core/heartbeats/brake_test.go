package heartbeats_test

import (
	"fmt"
	"slices"
	"testing"
	"testing/synctest"
	"time"

	"github.com/muster-cloud/muster/internal/test/tier"
	"github.com/muster-cloud/muster/model"
	"github.com/muster-cloud/muster/server/base/liveness"
	"github.com/muster-cloud/muster/server/core"
	"github.com/muster-cloud/muster/server/core/fixture"
)

// The statuses that wantNodes compares. A node is gone after it was pruned.
const (
	healthy                    = model.Healthy
	unhealthy                  = model.Unhealthy
	gone      model.NodeStatus = "gone"
)

// wantNodes expects the statuses of the nodes n0, n1 and so on.
func wantNodes(w *fixture.HeartbeatCluster, when string, want ...model.NodeStatus) {
	w.T.Helper()
	var got []model.NodeStatus
	for _, machine := range w.Machines {
		status := gone
		if node := w.View().LiveNode(string(machine.UID)); node != nil {
			status = node.Status
		}
		got = append(got, status)
	}
	if !slices.Equal(got, want) {
		w.T.Fatalf("%s the nodes are %s, want %s", when, got, want)
	}
}

// Partition protection holds if more than half of the nodes, and at least two, go silent together. A silent node is
// then UNHEALTHY but is not pruned, as it otherwise is within six minutes.
func TestBrake(t *testing.T) {
	tier.Require(t, tier.Full)
	t.Parallel()
	for name, c := range map[string]struct {
		nodes, silent  int
		wantProtection bool
	}{
		"one of one":    {nodes: 1, silent: 1, wantProtection: false},
		"one of two":    {nodes: 2, silent: 1, wantProtection: false},
		"two of two":    {nodes: 2, silent: 2, wantProtection: true},
		"one of three":  {nodes: 3, silent: 1, wantProtection: false},
		"two of three":  {nodes: 3, silent: 2, wantProtection: true},
		"two of four":   {nodes: 4, silent: 2, wantProtection: false},
		"three of five": {nodes: 5, silent: 3, wantProtection: true},
		"all of ten":    {nodes: 10, silent: 10, wantProtection: true},
	} {
		t.Run(name, func(t *testing.T) {
			fixture.WithHeartbeats(t, c.nodes, func(w *fixture.HeartbeatCluster) {
				for k := range c.silent {
					w.StopHeartbeats(fmt.Sprint("n", k))
				}
				w.Advance(45 * time.Second)
				state := model.Clear
				if c.wantProtection {
					state = model.Holds
				}
				w.WantBrake("after 45 s", state)
				if n := w.View().LiveNode(string(w.Machines[0].UID)); n.Status != model.Unhealthy {
					t.Errorf("the silent node is %s, want UNHEALTHY to be shown", n.Status)
				}
				w.Advance(6 * time.Minute)
				if pruned := w.View().LiveNode(string(w.Machines[0].UID)) == nil; pruned == c.wantProtection {
					t.Errorf("after 6 min pruned is %t while the brake holds is %t", pruned, c.wantProtection)
				}
			})
		})
	}
}

// Partition protection ends when one of three silent nodes returns, because the silent ones are then a minority. The
// other two are pruned only after a further five minutes.
func TestBrake_EndsWhenTheyReturn(t *testing.T) {
	t.Parallel()
	const nodes = 5
	fixture.WithHeartbeats(t, nodes, func(w *fixture.HeartbeatCluster) {
		before := w.Insight.ServerInfo().Revision
		w.StopHeartbeats("n0", "n1", "n2")
		w.Advance(20 * time.Minute)
		wantNodes(w, "after 20 min of silence", unhealthy, unhealthy, unhealthy, healthy, healthy)
		held := w.WantBrake("after 20 min of silence", model.Holds)
		if held.Until == nil || held.Until.Sub(held.Since) != 30*time.Minute {
			t.Errorf("the brake releases at %v, since %v", held.Until, held.Since)
		}
		w.ResumeHeartbeats("n0")
		w.Advance(11 * time.Second)
		wantNodes(w, "after one returned", healthy, unhealthy, unhealthy, healthy, healthy)
		w.WantBrake("after one returned", model.Clear)
		w.Advance(4 * time.Minute)
		wantNodes(w, "with a fresh prune clock", healthy, unhealthy, unhealthy, healthy, healthy)
		w.Advance(2 * time.Minute)
		wantNodes(w, "after the fresh prune clock", healthy, gone, gone, healthy, healthy)
		// 3 turns and the brake, one return and the brake, each with the change of a problem; and 2 prunes
		if got := w.Insight.ServerInfo().Revision - before; got != 14 {
			t.Errorf("%d changes, want 14", got)
		}
	})
}

// If three of five nodes stay silent, partition protection ends after 30 minutes, and they are pruned five minutes
// later. A later silent node is pruned as usual.
func TestBrake_ARealLossIsPrunedWithinItsBound(t *testing.T) {
	tier.Require(t, tier.Full)
	t.Parallel()
	const nodes = 5
	fixture.WithHeartbeats(t, nodes, func(w *fixture.HeartbeatCluster) {
		w.StopHeartbeats("n0", "n1", "n2")
		w.Advance(30 * time.Minute)
		wantNodes(w, "just before the bound", unhealthy, unhealthy, unhealthy, healthy, healthy)
		w.Advance(time.Minute)
		w.WantBrake("after the bound", model.Clear)
		w.Advance(3 * time.Minute)
		wantNodes(w, "within the fresh prune clock", unhealthy, unhealthy, unhealthy, healthy, healthy)
		w.Advance(3 * time.Minute)
		wantNodes(w, "after the fresh prune clock", gone, gone, gone, healthy, healthy)
		w.StopHeartbeats("n3")
		w.Advance(6 * time.Minute)
		wantNodes(w, "one of the two that are left", gone, gone, gone, gone, healthy)
	})
}

// An operator can end partition protection while it holds, and gets CONFLICT otherwise. The silent nodes are pruned
// five minutes after that release.
func TestBrake_Release(t *testing.T) {
	t.Parallel()
	const nodes = 5
	fixture.WithHeartbeats(t, nodes, func(w *fixture.HeartbeatCluster) {
		_, _, err := w.Heartbeats.ReleaseBrake(fixture.Ctx, "")
		fixture.WantCode(t, err, model.Conflict)
		w.StopHeartbeats("n0", "n1", "n2")
		w.Advance(10 * time.Minute)
		w.WantBrake("after 10 min", model.Holds)
		brake, _, err := w.Heartbeats.ReleaseBrake(fixture.Ctx, "the rack burnt down")
		if err != nil || brake.Reason != "the rack burnt down" {
			t.Fatalf("release: %+v, %v", brake, err)
		}
		w.Advance(4 * time.Minute)
		wantNodes(w, "within the fresh prune clock", unhealthy, unhealthy, unhealthy, healthy, healthy)
		w.WantBrake("after the release", model.Clear)
		w.Advance(2 * time.Minute)
		wantNodes(w, "after the fresh prune clock", gone, gone, gone, healthy, healthy)
	})
}

// If the server restarts while all nodes are silent, partition protection still holds, and keeps a node from being
// pruned 20 minutes later.
func TestBrake_HoldsOverARestart(t *testing.T) {
	t.Parallel()
	dir := t.TempDir()
	synctest.Test(t, func(t *testing.T) {
		w := fixture.Open(t, fixture.Setup{Dir: dir})
		for k := range 3 {
			joinNode(t, w, fmt.Sprintf("n%d", k))
		}
		synctest.Sleep(10 * time.Minute)
		if !w.View().Holds(model.Brake) {
			t.Fatal("the brake does not hold")
		}
		w.Stop()
		w = fixture.Open(t, fixture.Setup{Dir: dir})
		synctest.Sleep(20 * time.Second)
		if !w.View().Holds(model.Brake) {
			t.Error("the brake was let go before anybody could beat")
		}
		synctest.Sleep(20 * time.Minute)
		if w.View().LiveNode("n0") == nil {
			t.Error("a node was pruned while the brake holds")
		}
		w.Stop()
	})
}

// If the server's clock jumps or its own port stops answering, the server postpones the expiry of nodes, and all stay
// HEALTHY. Afterwards, a node that really falls silent becomes UNHEALTHY.
func TestLiveness_WhatIsNotSilence(t *testing.T) {
	t.Parallel()
	for name, c := range map[string]struct {
		happens       func(w *fixture.HeartbeatCluster)
		wantPostponed bool
	}{
		"the wall clock is set a day forward": {
			happens:       func(w *fixture.HeartbeatCluster) { w.Wall.Store(int64(24 * time.Hour)) },
			wantPostponed: true,
		},
		"the wall clock is set a day back": {
			happens:       func(w *fixture.HeartbeatCluster) { w.Wall.Store(int64(-24 * time.Hour)) },
			wantPostponed: true,
		},
		"the port does not answer": {
			happens: func(w *fixture.HeartbeatCluster) {
				w.Deaf.Store(true)
				w.StopHeartbeats("n0", "n1", "n2", "n3", "n4")
				w.Advance(10 * time.Minute)
				wantNodes(w, "while the port does not answer", healthy, healthy, healthy, healthy, healthy)
				if until := w.ClusterHealth().Conditions[0].Until; until != nil {
					w.T.Errorf("expiry is said to be postponed until %s, which nobody can know", until)
				}
				w.Deaf.Store(false)
				w.ResumeHeartbeats("n0", "n1", "n2", "n3", "n4")
			},
			wantPostponed: true,
		},
		"nothing": {happens: func(*fixture.HeartbeatCluster) {}, wantPostponed: false},
	} {
		t.Run(name, func(t *testing.T) {
			const nodes = 5
			fixture.WithHeartbeats(t, nodes, func(w *fixture.HeartbeatCluster) {
				c.happens(w)
				w.Advance(5 * time.Second)
				if got := w.View().Holds(model.ExpiryPostponed); got != c.wantPostponed {
					t.Errorf("expiry postponed: %t, want %t", got, c.wantPostponed)
				}
				w.Advance(10 * time.Minute)
				wantNodes(w, "ten minutes later", healthy, healthy, healthy, healthy, healthy)
				if w.View().Holds(model.ExpiryPostponed) {
					t.Error("expiry is postponed ten minutes later")
				}
				w.StopHeartbeats("n4")
				w.Advance(41 * time.Second)
				wantNodes(w, "when one falls silent", healthy, healthy, healthy, healthy, unhealthy) // liveness works as before
			})
		})
	}
}

// A pause of the server restarts the count of silence, but only a heartbeat makes a silent node HEALTHY again.
func TestLiveness_APauseOfTheServerHealsNoNode(t *testing.T) {
	t.Parallel()
	fixture.WithHeartbeats(t, 3, func(w *fixture.HeartbeatCluster) {
		w.Advance(20 * time.Second)
		w.StopHeartbeats("n2")
		w.Advance(41 * time.Second)
		wantNodes(w, "before the pause", healthy, healthy, unhealthy)

		w.Wall.Store(int64(24 * time.Hour))
		w.Advance(10 * time.Second)
		wantNodes(w, "after the pause", healthy, healthy, unhealthy)

		w.ResumeHeartbeats("n2")
		w.Advance(15 * time.Second)
		wantNodes(w, "after a heartbeat", healthy, healthy, healthy)
	})
}

// Even if heartbeats and sweeps have the same interval, the server does not postpone the expiry of nodes, and a silent
// node becomes UNHEALTHY.
func TestLiveness_BeatsAsOftenAsSweeps(t *testing.T) {
	t.Parallel()
	dir := t.TempDir()
	synctest.Test(t, func(t *testing.T) {
		w := fixture.Open(t, fixture.Setup{Dir: dir, Opts: core.Options{
			Liveness:      liveness.Options{Interval: time.Second, UnhealthyAfter: 3 * time.Second, PruneAfter: time.Minute},
			SweepInterval: time.Second,
		}})
		joinNode(t, w, "n1")
		synctest.Sleep(10 * time.Second)
		if n := w.View().LiveNode("n1"); n.Status != model.Unhealthy || w.View().Holds(model.ExpiryPostponed) {
			t.Errorf("after 10 s of silence it is %s; expiry postponed: %t", n.Status, w.View().Holds(model.ExpiryPostponed))
		}
		w.Stop()
	})
}

// A silent node and its instance show why they are unhealthy, with the missed heartbeats. After the node has returned,
// its earlier record shows only the reason.
func TestLiveness_Evidence(t *testing.T) {
	t.Parallel()
	const nodes = 3
	fixture.WithHeartbeats(t, nodes, func(w *fixture.HeartbeatCluster) {
		n := w.Machines[0]
		sent := time.Now().Add(3 * time.Second)
		if _, err := w.Heartbeats.Heartbeat(fixture.Ctx, model.HeartbeatInput{UID: n.UID, Incarnation: 1, SentAt: &sent}); err != nil {
			t.Fatal(err)
		}
		in, on := fixture.Launch(model.Nano), string(n.UID)
		in.NodeID = &on
		i := w.Launch(t, in)
		if e := w.Heartbeats.NodeEvidence(w.View().LiveNode(string(n.UID))); e != nil {
			t.Errorf("a healthy node has evidence %+v", e)
		}
		w.StopHeartbeats("n0")
		w.Advance(45 * time.Second)
		e := w.Heartbeats.NodeEvidence(w.View().LiveNode(string(n.UID)))
		if e == nil || *e.MissedBeats != 4 || *e.ClockSkew != 3*time.Second || *e.Silence != 45*time.Second || e.Reason != "no heartbeat for 30s" {
			t.Errorf("evidence %+v", e)
		}
		if e := w.Heartbeats.InstanceEvidence(i); e == nil || e.MissedBeats == nil || *e.MissedBeats != 4 || e.Reason != "its node n0 is UNHEALTHY: no heartbeat for 30s" {
			t.Errorf("evidence of an instance on it %+v", e)
		}
		was := w.View().LiveNode(string(n.UID))
		w.ResumeHeartbeats("n0")
		w.Advance(11 * time.Second)
		if e := w.Heartbeats.NodeEvidence(was); e == nil || e.Reason != "no heartbeat for 30s" || e.LastBeat != nil || e.MissedBeats != nil {
			t.Errorf("evidence of the node as it was before it returned: %+v", e)
		}
	})
}

// A pruned node returns with its uid and its cordon, but a removed one returns only after it was forgotten. Once its
// record is deleted, after three days, the machine gets a new uid.
func TestNode_TombstoneAndForget(t *testing.T) {
	tier.Require(t, tier.Full)
	t.Parallel()
	fixture.InVirtualTimeWith(t, fixture.ForDays(core.Options{}), func(t *testing.T, w *fixture.Server, _ *fixture.CountingStore) {
		n := joinNode(t, w, "n1")
		if _, _, err := w.Fleet.CordonNode(fixture.Ctx, "n1", "disk swap"); err != nil {
			t.Fatal(err)
		}
		synctest.Sleep(6 * time.Minute)
		in := nodeInput("n1")
		in.UID, in.Incarnation = &n.UID, 2
		out, err := w.NodeSync.RegisterNode(fixture.Ctx, in)
		if err != nil || out.Node.UID != n.UID || out.Node.Schedulable {
			t.Fatalf("it returned as %+v, %v; want itself, cordoned", out, err)
		}
		if _, _, err := w.Fleet.RemoveNode(fixture.Ctx, "n1"); err != nil {
			t.Fatal(err)
		}
		in.Incarnation = 3
		_, err = w.NodeSync.RegisterNode(fixture.Ctx, in)
		fixture.WantCode(t, err, model.Forbidden)
		if _, _, err := w.Fleet.ForgetNode(fixture.Ctx, "n1"); err != nil {
			t.Fatal(err)
		}
		if out, err := w.NodeSync.RegisterNode(fixture.Ctx, in); err != nil || out.Node.UID != n.UID {
			t.Fatalf("forgotten, it returned as %+v, %v", out, err)
		}
		_, _, err = w.Fleet.ForgetNode(fixture.Ctx, "n1")
		fixture.WantCode(t, err, model.Conflict)
		_, _, err = w.Fleet.ForgetNode(fixture.Ctx, "n2")
		fixture.WantCode(t, err, model.NotFound)
		synctest.Sleep(73 * time.Hour)
		if got := w.View().NodeByUID(n.UID); got != nil {
			t.Errorf("the tombstone is still there after 73 h: %+v", got)
		}
		out, err = w.NodeSync.RegisterNode(fixture.Ctx, in)
		if err != nil || out.Node.UID == n.UID {
			t.Errorf("after its tombstone it is %+v, %v", out, err)
		}
		fixture.CheckLog(t, w)
	})
}
