package fleet_test

import (
	"testing"
	"testing/synctest"
	"time"

	"github.com/muster-cloud/muster/model"
	"github.com/muster-cloud/muster/registry/internal/test/fixture"
)

func TestDrainNode(t *testing.T) {
	t.Parallel()
	fixture.InVirtualTime(t, func(t *testing.T, w *fixture.Server, _ *fixture.CountingStore) {
		n := w.Join(t, "n1", 8, 8192)
		defer beating(t, w, n)()
		quick, slow := w.Launch(t, fixture.Launch(model.Nano)), w.Launch(t, fixture.Launch(model.Nano))
		running := map[model.InstanceID]model.InstanceStatus{quick.ID: model.Running, slow.ID: model.Running}
		w.Report(t, n, 1, running)
		deadline := 10 * time.Minute
		drained, _, err := w.DrainNode(fixture.Ctx, model.DrainNodeInput{ID: "n1", Deadline: &deadline, Reason: "disk swap"})
		if err != nil || drained.Schedulable || drained.Drain == nil {
			t.Fatalf("drain: %+v, %v", drained, err)
		}
		_, _, err = w.LaunchInstance(fixture.Ctx, fixture.Launch(model.Nano))
		fixture.WantCode(t, err, model.NoCapacity)

		running[quick.ID] = model.Stopped // it ends by itself
		w.Report(t, n, 2, running)
		time.Sleep(9 * time.Minute)
		synctest.Wait()
		fixture.WantStatus(t, w, slow.ID, model.Running)
		time.Sleep(2 * time.Minute)
		synctest.Wait()
		if i := fixture.WantStatus(t, w, slow.ID, model.Stopping); i.Desired != model.WantStopped || i.StatusReason != "its node is drained" {
			t.Errorf("at the deadline %+v", i)
		}
		if d := w.Node("n1").Drain; !d.Stopping || d.Done != nil {
			t.Errorf("at the deadline the drain is %+v", d)
		}
		running[slow.ID] = model.Stopped
		w.Report(t, n, 3, running)
		time.Sleep(2 * time.Second)
		synctest.Wait()
		if d := w.Node("n1").Drain; d.Done == nil {
			t.Errorf("with nothing left the drain is %+v", d)
		}
		if got, _, err := w.UncordonNode(fixture.Ctx, "n1"); err != nil || got.Drain != nil || !got.Schedulable {
			t.Errorf("uncordon: %+v, %v", got, err)
		}
		fixture.CheckLog(t, w)
	})
}

func TestDrainNode_CancelledByUncordon(t *testing.T) {
	t.Parallel()
	fixture.InVirtualTime(t, func(t *testing.T, w *fixture.Server, _ *fixture.CountingStore) {
		n := w.Join(t, "n1", 8, 8192)
		defer beating(t, w, n)()
		i := w.Launch(t, fixture.Launch(model.Nano))
		w.Report(t, n, 1, map[model.InstanceID]model.InstanceStatus{i.ID: model.Running})
		minute := time.Minute
		if _, _, err := w.DrainNode(fixture.Ctx, model.DrainNodeInput{ID: "n1", Deadline: &minute}); err != nil {
			t.Fatal(err)
		}
		if _, _, err := w.UncordonNode(fixture.Ctx, "n1"); err != nil {
			t.Fatal(err)
		}
		time.Sleep(5 * time.Minute)
		synctest.Wait()
		fixture.WantStatus(t, w, i.ID, model.Running)
		before := -minute
		_, _, err := w.DrainNode(fixture.Ctx, model.DrainNodeInput{ID: "n1", Deadline: &before})
		fixture.WantCode(t, err, model.Invalid)
	})
}

// beating beats for a node until the function that it returns is called.
func beating(t *testing.T, w *fixture.Server, n *model.Node) (stop func()) {
	t.Helper()
	done := make(chan struct{})
	go func() {
		for {
			select {
			case <-done:
				return
			case <-time.After(10 * time.Second):
				_, _ = w.Heartbeat(fixture.Ctx, model.HeartbeatInput{UID: n.UID, Incarnation: n.Incarnation})
			}
		}
	}()
	return func() { close(done) }
}

func TestLabels(t *testing.T) {
	t.Parallel()
	w := fixture.Open(t, fixture.Setup{})
	in := fixture.NodeInput("n1", 4, 4096)
	in.Labels = model.Map{"zone": "a", "disk": "ssd"}
	out, err := w.RegisterNode(fixture.Ctx, in)
	if err != nil {
		t.Fatal(err)
	}
	n, _, err := w.LabelNode(fixture.Ctx, model.LabelInput{ID: "n1", Set: model.Map{"zone": "b", "rack": "7"}, Remove: []string{"disk"}})
	want := model.Map{"zone": "b", "rack": "7"}
	if err != nil || len(n.Labels) != 2 || !n.Labels.Matches(want) {
		t.Fatalf("labelled %+v, %v", n, err)
	}
	in.UID, in.Incarnation, in.Labels = &out.Node.UID, 2, model.Map{"zone": "c", "disk": "hdd", "new": "yes"}
	if out, err = w.RegisterNode(fixture.Ctx, in); err != nil || len(out.Node.Labels) != 3 || !out.Node.Labels.Matches(model.Map{"zone": "b", "rack": "7", "new": "yes"}) {
		t.Errorf("after a new registration %+v, %v", out.Node.Labels, err)
	}
	i := w.Launch(t, fixture.Launch(model.Nano))
	labelled, _, err := w.LabelInstance(fixture.Ctx, model.LabelInput{ID: string(i.ID), Set: model.Map{"app": "web"}})
	if err != nil || labelled.Labels["app"] != "web" {
		t.Errorf("labelled %+v, %v", labelled, err)
	}
	before := w.ServerInfo().Revision
	if _, _, err := w.LabelInstance(fixture.Ctx, model.LabelInput{ID: string(i.ID), Set: model.Map{"app": "web"}}); err != nil || w.ServerInfo().Revision != before {
		t.Errorf("the same again made a change, or %v", err)
	}
	for name, in := range map[string]model.LabelInput{
		"nothing": {ID: "n1"}, "both": {ID: "n1", Set: model.Map{"a": "b"}, Remove: []string{"a"}}, "a NUL": {ID: "n1", Set: model.Map{"a": "\x00"}},
	} {
		if _, _, err := w.LabelNode(fixture.Ctx, in); model.CodeOf(err) != model.Invalid {
			t.Errorf("%s: %v", name, err)
		}
	}
	fixture.CheckLog(t, w)
}
