package apps_test

import (
	"slices"
	"strings"
	"testing"
	"time"

	"github.com/muster-cloud/muster/model"
	"github.com/muster-cloud/muster/server/registry/test/fixture"
)

func TestLoss_AReplicaMovesAfterAMinute(t *testing.T) {
	t.Parallel()
	fixture.WithCluster(t, []int{4096, 4096, 4096}, func(t *testing.T, f *fixture.Cluster) {
		f.Runs(fixture.WebApp(2))
		before := f.Places()
		f.Silent[f.NodeOf(f.First()).UID] = true
		f.Advance(57 * time.Second)
		fixture.Equal(t, "the places", before, f.Places())
		f.Advance(7 * time.Second)
		fixture.Equal(t, "the places", []string{"web-1 n3", before[1]}, f.Places())
		clear(f.Silent)
		f.Advance(10 * time.Second)
		fixture.Equal(t, "the services", 2, len(f.Apps.ReplicasOf(f.Seen(fixture.Ctx).App("web"))))
	})
}

func TestLoss_WithoutRoomTheReplicaWaitsForItsNode(t *testing.T) {
	t.Parallel()
	fixture.WithCluster(t, []int{256, 256, 256}, func(t *testing.T, f *fixture.Cluster) {
		f.Runs(fixture.WebApp(3))
		old := f.First()
		f.Silent[f.NodeOf(old).UID] = true
		f.Advance(2 * time.Minute)
		f.Is(model.AppDegraded, "web-1 waits for room")
		clear(f.Silent)
		f.Advance(10 * time.Second)
		f.Is(model.AppRunning, "")
		fixture.Equal(t, "the replica", old.ID, f.First().ID)
	})
}

func TestLoss_TheTimeCountsFromTheEndOfTheBrake(t *testing.T) {
	t.Parallel()
	fixture.WithCluster(t, []int{4096, 4096, 4096}, func(t *testing.T, f *fixture.Cluster) {
		f.Runs(fixture.WebApp(3))
		before := f.Places()
		f.Silent[f.Machines[0].UID], f.Silent[f.Machines[1].UID] = true, true
		f.Advance(6 * time.Minute)
		if _, _, err := f.Heartbeats.ReleaseBrake(fixture.Ctx, ""); err != nil {
			t.Fatal(err)
		}
		f.Advance(25 * time.Second)
		fixture.Equal(t, "the places", before, f.Places())
		f.Advance(15 * time.Second)
		fixture.Equal(t, "the places", []string{"web-1 n3", "web-2 n3", "web-3 n3"}, f.Places())
	})
}

func TestLoss_OnePerNode(t *testing.T) {
	t.Parallel()
	fixture.WithCluster(t, []int{4096, 4096}, func(t *testing.T, f *fixture.Cluster) {
		in := fixture.WebApp(2)
		in.OnePerNode = new(true)
		f.Runs(in)
		f.Runs(model.DeployAppInput{Env: model.Map{"A": "a replacement may share the node"}})
		if _, err := f.Apps.ScaleApp(fixture.Ctx, model.ScaleAppInput{ID: "web", Replicas: 3}); err != nil {
			t.Fatal(err)
		}
		f.Advance(5 * time.Second)
		f.Is(model.AppDegraded, "n1: it has web-1, and the app allows one per node")
		f.Add(4096)
		f.Advance(5 * time.Second)
		fixture.Equal(t, "the places", []string{"web-1 n1", "web-2 n2", "web-3 n3"}, f.Places())
	})
}

func TestLoss_AnExclusiveReplicaOfARemovedNodeKeepsItsLease(t *testing.T) {
	t.Parallel()
	fixture.WithCluster(t, []int{4096, 4096}, func(t *testing.T, f *fixture.Cluster) {
		in := fixture.WebApp(1)
		in.Exclusive = new(true)
		f.Runs(in)
		n := f.NodeOf(f.First())
		f.Silent[n.UID] = true
		if _, _, err := f.Fleet.RemoveNode(fixture.Ctx, string(n.ID), model.WarnNodeInUse); err != nil {
			t.Fatal(err)
		}
		f.Advance(55 * time.Second)
		f.Is(model.AppDegraded, "its lease has to expire")
		fixture.Equal(t, "the places", nil, f.Places())
		f.Advance(7 * time.Second)
		f.Is(model.AppRunning, "")
	})
}

func TestLoss_ALeaseOutlastsAJumpOfTheClock(t *testing.T) {
	t.Parallel()
	fixture.WithCluster(t, []int{4096, 4096}, func(t *testing.T, f *fixture.Cluster) {
		in := fixture.WebApp(1)
		in.Exclusive = new(true)
		f.Runs(in)
		n := f.NodeOf(f.First())
		f.Silent[n.UID] = true
		if _, _, err := f.Fleet.RemoveNode(fixture.Ctx, string(n.ID), model.WarnNodeInUse); err != nil {
			t.Fatal(err)
		}
		f.Advance(5 * time.Second)
		f.Ahead.Store(int64(48 * time.Hour)) // past the retention of removed services
		f.Advance(45 * time.Second)
		fixture.Equal(t, "the places", nil, f.Places())
		f.Advance(15 * time.Second)
		f.Is(model.AppRunning, "")
	})
}

func TestDrain_PlanAndRemoval(t *testing.T) {
	t.Parallel()
	fixture.WithCluster(t, []int{4096}, func(t *testing.T, f *fixture.Cluster) {
		f.Runs(fixture.WebApp(2))
		f.Add(256)
		moves, err := f.Apps.PlanDrain(fixture.Ctx, "n1")
		if err != nil || len(moves) != 2 || moves[0].Node != "n2" || !strings.Contains(moves[1].Reason, "no other node fits") {
			t.Fatalf("the plan is %+v: %v", moves, err)
		}
		_, _, err = f.Apps.RetireNode(fixture.Ctx, "n1")
		fixture.WantCode(t, err, model.Conflict)
		if _, _, err := f.Fleet.DrainNode(fixture.Ctx, model.DrainNodeInput{ID: "n1"}); err != nil {
			t.Fatal(err)
		}
		f.Advance(time.Minute)
		f.Is(model.AppRunning, "web-2 waits for room")
		fixture.Equal(t, "the places", []string{"web-1 n2", "web-2 n1"}, f.Places())

		f.Add(256)
		if _, _, err := f.Apps.RetireNode(fixture.Ctx, "n1"); err != nil {
			t.Fatal(err)
		}
		for f.Seen(fixture.Ctx).Node("n1") != nil {
			if f.Advance(time.Second); len(fixture.Entries(t, f.Server, "web")) < 2 {
				t.Fatalf("fewer than 2 replicas are published: %v", f.Places())
			}
		}
		fixture.Equal(t, "the places", []string{"web-1 n2", "web-2 n3"}, slices.Compact(f.Places()))
	})
}

func TestDrain_ThePlanNeedsRoomForEachReplicaOnce(t *testing.T) {
	t.Parallel()
	for name, begin := range map[string]func(*fixture.Cluster){
		"its replacement is starting on the other node": func(f *fixture.Cluster) {
			f.Add(256)
			if _, _, err := f.Fleet.DrainNode(fixture.Ctx, model.DrainNodeInput{ID: "n1"}); err != nil {
				f.T.Fatal(err)
			}
			f.AdvanceUnreported(time.Second)
		},
		"an update has started its successor beside it": func(f *fixture.Cluster) {
			f.MustDeploy(model.DeployAppInput{Env: model.Map{"A": "new"}})
			f.AdvanceUnreported(time.Second)
			f.Add(256)
		},
	} {
		t.Run(name, func(t *testing.T) {
			fixture.WithCluster(t, []int{4096}, func(t *testing.T, f *fixture.Cluster) {
				f.Runs(fixture.WebApp(1))
				begin(f)
				fixture.Equal(t, "the replicas", 2, len(f.Places()))
				moves, err := f.Apps.PlanDrain(fixture.Ctx, "n1")
				if err != nil || len(moves) == 0 {
					t.Fatalf("the plan is %v: %v", moves, err)
				}
				for _, m := range moves {
					if m.Action != model.MoveReplica || m.Node != "n2" {
						t.Errorf("the plan has %+v, want a move to n2", m)
					}
				}
				_, _, err = f.Apps.RetireNode(fixture.Ctx, "n1")
				fixture.NoError(t, err)
				f.Advance(time.Minute)
				fixture.Equal(t, "the places", []string{"web-1 n2"}, f.Places())
				fixture.Equal(t, "n1 is removed", true, f.Seen(fixture.Ctx).Node("n1") == nil)
			})
		})
	}
}
