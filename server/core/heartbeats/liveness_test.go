package heartbeats_test

import (
	"context"
	"fmt"
	"sync/atomic"
	"testing"
	"testing/synctest"
	"time"

	"github.com/muster-cloud/muster/model"
	"github.com/muster-cloud/muster/server/base/state"
	"github.com/muster-cloud/muster/server/core/fixture"
	"github.com/muster-cloud/muster/server/store"
)

// A silent node becomes UNHEALTHY after 30 s and takes no launch, until its next heartbeat. After five minutes the node
// is pruned and its instance is LOST, but both return when the agent registers again.
func TestLiveness_SilenceAndReturn(t *testing.T) {
	t.Parallel()
	fixture.InVirtualTime(t, func(t *testing.T, w *fixture.Server, _ *fixture.CountingStore) {
		n := joinNode(t, w, "n1")
		i := w.Launch(t, fixture.Launch(model.Nano))
		status := func(want model.NodeStatus) {
			t.Helper()
			synctest.Wait()
			if got := w.View().LiveNode("n1"); got == nil || got.Status != want {
				t.Fatalf("node is %+v, want %s", got, want)
			}
		}
		time.Sleep(29 * time.Second)
		status(model.Healthy)
		time.Sleep(2 * time.Second)
		status(model.Unhealthy)
		_, _, err := w.Fleet.LaunchInstance(fixture.Ctx, fixture.Launch(model.Nano))
		fixture.WantCode(t, err, model.NoCapacity)
		w.Beat(t, n)
		status(model.Healthy) // at once
		time.Sleep(299 * time.Second)
		status(model.Unhealthy)
		synctest.Sleep(3 * time.Second)
		if got := w.View().LiveNode("n1"); got != nil {
			t.Fatalf("node is %+v after 5 min of silence, want it pruned", got)
		}
		fixture.WantStatus(t, w, i.ID, model.Lost)
		_, err = w.Heartbeats.Heartbeat(fixture.Ctx, model.HeartbeatInput{UID: n.UID, Incarnation: 1})
		fixture.WantCode(t, err, model.UnknownNode)

		back := nodeInput("n1")
		back.UID, back.Incarnation, back.Epoch = &n.UID, 2, w.Insight.ServerInfo().Epoch
		back.Instances = []model.InstanceReportInput{{Machine: i.Machine, Epoch: back.Epoch, ID: i.ID, Generation: 1, Status: model.Running}}
		out, err := w.NodeSync.RegisterNode(fixture.Ctx, back)
		if err != nil || out.Node.UID != n.UID || out.Node.Status != model.Healthy {
			t.Fatalf("it returned as %+v, %v", out, err)
		}
		fixture.WantStatus(t, w, i.ID, model.Running)
	})
}

// After an hour of downtime, the server counts a node's silence from its own start, so the node becomes UNHEALTHY only
// 30 s later.
func TestLiveness_StartupGrace(t *testing.T) {
	t.Parallel()
	dir := t.TempDir()
	synctest.Test(t, func(t *testing.T) {
		w := fixture.Open(t, fixture.Setup{Dir: dir})
		joinNode(t, w, "n1")
		w.Stop()
		time.Sleep(time.Hour) // the server is down
		w = fixture.Open(t, fixture.Setup{Dir: dir})
		synctest.Sleep(29 * time.Second)
		if got := w.View().LiveNode("n1"); got.Status != model.Healthy {
			t.Fatalf("node is %s within the grace", got.Status)
		}
		synctest.Sleep(2 * time.Second)
		if got := w.View().LiveNode("n1"); got.Status != model.Unhealthy {
			t.Fatalf("node is %s after the grace", got.Status)
		}
		w.Stop()
	})
}

// While commits fail, a silent node stays HEALTHY. The node becomes UNHEALTHY within two seconds after commits work
// again.
func TestLiveness_FailedExpiryIsTriedAgain(t *testing.T) {
	t.Parallel()
	dir := t.TempDir()
	synctest.Test(t, func(t *testing.T) {
		var broken atomic.Bool
		w := fixture.Open(t, fixture.Setup{Dir: dir, Fault: func(p store.Point) error {
			if broken.Load() && p == store.BeforeCommit {
				return model.Errorf(model.Unavailable, "the disk is full")
			}
			return nil
		}})
		joinNode(t, w, "n1")
		broken.Store(true)
		synctest.Sleep(40 * time.Second)
		if got := w.View().LiveNode("n1"); got.Status != model.Healthy {
			t.Fatalf("node is %s though no commit succeeded", got.Status)
		}
		broken.Store(false)
		synctest.Sleep(2 * time.Second)
		if got := w.View().LiveNode("n1"); got.Status != model.Unhealthy {
			t.Fatalf("node is %s, the expiry was not tried again", got.Status)
		}
		w.Stop()
	})
}

// If a registration is committed a minute after its caller has given up, the node is HEALTHY, and no further change has
// called it silent in between.
func TestLiveness_ANodeIsNeverSeenWithoutItsRegistrationsBeat(t *testing.T) {
	t.Parallel()
	dir := t.TempDir()
	synctest.Test(t, func(t *testing.T) {
		stalled := make(chan struct{})
		w := fixture.Open(t, fixture.Setup{Dir: dir, Fault: func(p store.Point) error {
			if p == store.BeforeWrite {
				<-stalled
			}
			return nil
		}})
		gaveUp, cancel := context.WithTimeout(fixture.Ctx, 10*time.Second)
		defer cancel()
		_, err := w.NodeSync.RegisterNode(gaveUp, nodeInput("n1"))
		fixture.WantCode(t, err, model.Unavailable)
		time.Sleep(time.Minute) // the start-up grace is over
		close(stalled)
		synctest.Sleep(5 * time.Second)
		if got := w.View().LiveNode("n1"); got == nil || got.Status != model.Healthy || got.Revision != 1 {
			t.Errorf("5 s after its registration was committed the node is %+v", got)
		}
		w.Stop()
	})
}

// An hour of heartbeats from 100 nodes commits nothing. The server only writes when it has last seen each node, once a
// minute.
func TestLiveness_IdleHourChangesNothing(t *testing.T) {
	t.Parallel()
	dir := t.TempDir()
	synctest.Test(t, func(t *testing.T) {
		l := &fixture.CountingStore{}
		w := fixture.Open(t, fixture.Setup{Dir: dir, Wrap: func(s state.Store) state.Store {
			l.Store = s
			return l
		}})
		nodes := make([]*model.Node, 100)
		for k := range nodes {
			nodes[k] = joinNode(t, w, fmt.Sprintf("n%d", k))
		}
		synctest.Wait()
		revision, commits := w.Insight.ServerInfo().Revision, l.Commits
		rows := rowsChanged(t, w)
		for range 360 {
			time.Sleep(10 * time.Second)
			for _, n := range nodes {
				w.Beat(t, n)
			}
		}
		synctest.Wait()
		if got := w.Insight.ServerInfo().Revision; got != revision || l.Commits != commits {
			t.Errorf("an idle hour made %d changes in %d commits", got-revision, l.Commits-commits)
		}
		if l.Flushes < 59 || l.Flushes > 61 {
			t.Errorf("lastSeen was flushed %d times in an hour, want 60", l.Flushes)
		}
		if got, want := rowsChanged(t, w)-rows, int64(l.Flushes*(len(nodes)+2)); got > want {
			t.Errorf("%d rows were written, want at most the flush's %d", got, want)
		}
		w.Stop()
	})
}

func rowsChanged(t *testing.T, w *fixture.Server) int64 {
	t.Helper()
	n, err := w.Database.RowsChanged(context.Background())
	if err != nil {
		t.Fatal(err)
	}
	return n
}

// Nodes that fall silent at different moments each become UNHEALTHY within 25 ms after their 30 s have passed, and not
// before.
func TestLiveness_SilenceIsNoticedAtTheThreshold(t *testing.T) {
	t.Parallel()
	fixture.InVirtualTime(t, func(t *testing.T, w *fixture.Server, _ *fixture.CountingStore) {
		const apart, late = 137 * time.Millisecond, 25 * time.Millisecond
		time.Sleep(time.Minute)
		var due []time.Time
		for k := range 10 {
			if k < 5 { // the others keep the brake from holding
				due = append(due, time.Now().Add(30*time.Second))
			} else if k == 5 {
				time.Sleep(10 * time.Second)
			}
			joinNode(t, w, fmt.Sprint("n", k))
			time.Sleep(apart)
		}
		for k, at := range due {
			for _, want := range []model.NodeStatus{model.Healthy, model.Unhealthy} {
				synctest.Sleep(time.Until(at.Add(-time.Millisecond)))
				if got := w.View().LiveNode(fmt.Sprint("n", k)).Status; got != want {
					t.Errorf("node %d is %s at %s after its threshold", k, got, time.Since(due[k]))
				}
				at = at.Add(late)
			}
		}
	})
}

// Each start of an agent numbers its reports from 1.
const (
	firstReport  = 1
	secondReport = 2
)

// nodeInput returns the first registration of a node that has enough capacity for all tests.
func nodeInput(name string) model.RegisterNodeInput {
	const cpus, memoryMB = 4, 4096
	return fixture.NodeInput(name, cpus, memoryMB)
}

// joinNode registers such a node.
func joinNode(t *testing.T, server *fixture.Server, name string) *model.Node {
	t.Helper()
	registered, err := server.NodeSync.RegisterNode(fixture.Ctx, nodeInput(name))
	fixture.NoError(t, err)
	return registered.Node
}
