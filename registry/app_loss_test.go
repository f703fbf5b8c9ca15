package registry_test

import (
	"fmt"
	"slices"
	"strings"
	"testing"
	"testing/synctest"
	"time"

	"github.com/muster-cloud/muster/model"
)

// inFarm runs a test with a simulated clock, and one node for each amount of memory.
func inFarm(t *testing.T, memory []int, test func(*testing.T, *farm)) {
	synctest.Test(t, func(t *testing.T) { test(t, newFarm(t, memory...)) })
}

// pass lets time go by, in which the nodes that are not silent report each second.
func (f *farm) pass(d time.Duration) {
	synctest.Wait()
	for end := time.Now().Add(d); time.Now().Before(end); f.passUnreported(time.Second) {
		for range 3 {
			f.reportAll()
			synctest.Wait()
		}
	}
}

// passUnreported lets time go by without reports.
func (f *farm) passUnreported(d time.Duration) {
	time.Sleep(d)
	synctest.Wait() // for the registry's timers, which are due at the same moment
}

// places returns the replicas of web that are not being removed, such as "web-1 n2".
func (f *farm) places() (places []string) {
	for _, s := range f.ReplicasOf(f.Seen(ctx).App("web")) {
		if s.Desired == model.WantRunning {
			places = append(places, fmt.Sprint(s.Name, " ", f.nodeOf(s).ID))
		}
	}
	return places
}

func (f *farm) nodeOf(s *model.Service) *model.Node {
	return f.View().NodeByUID(f.Instance(s.InstanceID).NodeUID)
}

func (f *farm) first() *model.Service { return f.ReplicasOf(f.Seen(ctx).App("web"))[0] }

// is checks the status of web, and that its reason contains a text.
func (f *farm) is(status model.AppStatus, reason string) {
	f.t.Helper()
	if a := f.Seen(ctx).App("web"); a.Status != status || !strings.Contains(a.StatusReason, reason) {
		f.t.Fatalf("web is %s: %s; want %s: %s", a.Status, a.StatusReason, status, reason)
	}
}

func (f *farm) runs(in model.DeployAppInput) {
	f.t.Helper()
	f.deployApp(in)
	f.pass(30 * time.Second)
	f.is(model.AppRunning, "")
}

func TestLoss_AReplicaMovesAfterAMinute(t *testing.T) {
	t.Parallel()
	inFarm(t, []int{4096, 4096, 4096}, func(t *testing.T, f *farm) {
		f.runs(webApp(2))
		before := f.places()
		f.silent[f.nodeOf(f.first()).UID] = true
		f.pass(57 * time.Second)
		same(t, "the places", before, f.places())
		f.pass(7 * time.Second)
		same(t, "the places", []string{"web-1 n3", before[1]}, f.places())
		clear(f.silent)
		f.pass(10 * time.Second)
		same(t, "the services", 2, len(f.ReplicasOf(f.Seen(ctx).App("web"))))
	})
}

func TestLoss_WithoutRoomTheReplicaWaitsForItsNode(t *testing.T) {
	t.Parallel()
	inFarm(t, []int{256, 256, 256}, func(t *testing.T, f *farm) {
		f.runs(webApp(3))
		old := f.first()
		f.silent[f.nodeOf(old).UID] = true
		f.pass(2 * time.Minute)
		f.is(model.AppDegraded, "web-1 waits for room")
		clear(f.silent)
		f.pass(10 * time.Second)
		f.is(model.AppRunning, "")
		same(t, "the replica", old.ID, f.first().ID)
	})
}

func TestLoss_TheTimeCountsFromTheEndOfTheBrake(t *testing.T) {
	t.Parallel()
	inFarm(t, []int{4096, 4096, 4096}, func(t *testing.T, f *farm) {
		f.runs(webApp(3))
		before := f.places()
		f.silent[f.nodes[0].UID], f.silent[f.nodes[1].UID] = true, true
		f.pass(6 * time.Minute)
		if _, _, err := f.ReleaseBrake(ctx, ""); err != nil {
			t.Fatal(err)
		}
		f.pass(25 * time.Second)
		same(t, "the places", before, f.places())
		f.pass(15 * time.Second)
		same(t, "the places", []string{"web-1 n3", "web-2 n3", "web-3 n3"}, f.places())
	})
}

func TestLoss_OnePerNode(t *testing.T) {
	t.Parallel()
	inFarm(t, []int{4096, 4096}, func(t *testing.T, f *farm) {
		in := webApp(2)
		in.OnePerNode = new(true)
		f.runs(in)
		f.runs(model.DeployAppInput{Env: model.Map{"A": "a replacement may share the node"}})
		if _, _, err := f.ScaleApp(ctx, model.ScaleAppInput{ID: "web", Replicas: 3}); err != nil {
			t.Fatal(err)
		}
		f.pass(5 * time.Second)
		f.is(model.AppDegraded, "n1: it has web-1, and the app allows one per node")
		f.add(4096)
		f.pass(5 * time.Second)
		same(t, "the places", []string{"web-1 n1", "web-2 n2", "web-3 n3"}, f.places())
	})
}

func TestLoss_AnExclusiveReplicaOfARemovedNodeKeepsItsLease(t *testing.T) {
	t.Parallel()
	inFarm(t, []int{4096, 4096}, func(t *testing.T, f *farm) {
		in := webApp(1)
		in.Exclusive = new(true)
		f.runs(in)
		n := f.nodeOf(f.first())
		f.silent[n.UID] = true
		if _, _, err := f.RemoveNode(ctx, string(n.ID)); err != nil {
			t.Fatal(err)
		}
		f.pass(55 * time.Second)
		f.is(model.AppDegraded, "its lease has to expire")
		same(t, "the places", nil, f.places())
		f.pass(7 * time.Second)
		f.is(model.AppRunning, "")
	})
}

func TestLoss_ALeaseOutlastsAJumpOfTheClock(t *testing.T) {
	t.Parallel()
	inFarm(t, []int{4096, 4096}, func(t *testing.T, f *farm) {
		in := webApp(1)
		in.Exclusive = new(true)
		f.runs(in)
		n := f.nodeOf(f.first())
		f.silent[n.UID] = true
		if _, _, err := f.RemoveNode(ctx, string(n.ID)); err != nil {
			t.Fatal(err)
		}
		f.pass(5 * time.Second)
		f.ahead.Store(int64(48 * time.Hour)) // past the retention of removed services
		f.pass(45 * time.Second)
		same(t, "the places", nil, f.places())
		f.pass(15 * time.Second)
		f.is(model.AppRunning, "")
	})
}

func TestDrain_PlanAndRemoval(t *testing.T) {
	t.Parallel()
	inFarm(t, []int{4096}, func(t *testing.T, f *farm) {
		f.runs(webApp(2))
		f.add(256)
		moves, err := f.PlanDrain(ctx, "n1")
		if err != nil || len(moves) != 2 || moves[0].Node != "n2" || !strings.Contains(moves[1].Reason, "no other node fits") {
			t.Fatalf("the plan is %+v: %v", moves, err)
		}
		_, _, err = f.RetireNode(ctx, "n1")
		wantCode(t, err, model.Conflict)
		if _, _, err := f.DrainNode(ctx, model.DrainNodeInput{ID: "n1"}); err != nil {
			t.Fatal(err)
		}
		f.pass(time.Minute)
		f.is(model.AppRunning, "web-2 waits for room")
		same(t, "the places", []string{"web-1 n2", "web-2 n1"}, f.places())

		f.add(256)
		if _, _, err := f.RetireNode(ctx, "n1"); err != nil {
			t.Fatal(err)
		}
		for f.Seen(ctx).Node("n1") != nil {
			if f.pass(time.Second); len(entries(t, f.world, "web")) < 2 {
				t.Fatalf("fewer than 2 replicas are published: %v", f.places())
			}
		}
		same(t, "the places", []string{"web-1 n2", "web-2 n3"}, slices.Compact(f.places()))
	})
}

func TestDrain_ThePlanNeedsRoomForEachReplicaOnce(t *testing.T) {
	t.Parallel()
	for name, begin := range map[string]func(*farm){
		"its replacement is starting on the other node": func(f *farm) {
			f.add(256)
			if _, _, err := f.DrainNode(ctx, model.DrainNodeInput{ID: "n1"}); err != nil {
				f.t.Fatal(err)
			}
			f.passUnreported(time.Second)
		},
		"an update has started its successor beside it": func(f *farm) {
			f.deployApp(model.DeployAppInput{Env: model.Map{"A": "new"}})
			f.passUnreported(time.Second)
			f.add(256)
		},
	} {
		t.Run(name, func(t *testing.T) {
			inFarm(t, []int{4096}, func(t *testing.T, f *farm) {
				f.runs(webApp(1))
				begin(f)
				same(t, "the replicas", 2, len(f.places()))
				moves, err := f.PlanDrain(ctx, "n1")
				if err != nil || len(moves) == 0 {
					t.Fatalf("the plan is %v: %v", moves, err)
				}
				for _, m := range moves {
					if m.Action != model.MoveReplica || m.Node != "n2" {
						t.Errorf("the plan has %+v, want a move to n2", m)
					}
				}
				_, _, err = f.RetireNode(ctx, "n1")
				wantCode(t, err, "")
				f.pass(time.Minute)
				same(t, "the places", []string{"web-1 n2"}, f.places())
				same(t, "n1 is removed", true, f.Seen(ctx).Node("n1") == nil)
			})
		})
	}
}
