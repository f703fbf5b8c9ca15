package fleet_test

import (
	"strings"
	"testing"
	"time"

	"github.com/google/go-cmp/cmp"

	"github.com/muster-cloud/muster/model"
	"github.com/muster-cloud/muster/registry"
	"github.com/muster-cloud/muster/registry/internal/test/fixture"
)

func TestLaunchInstance_PlacesAndReserves(t *testing.T) {
	t.Parallel()
	w := fixture.Open(t, fixture.Setup{})
	n := w.Join(t, "n1", 2, 1024)
	in := fixture.Launch(model.Small)
	in.Name, in.Env, in.Command = "web", model.Map{"TOKEN": "secret"}, []string{"/bin/httpd", "-f"}
	i, revision, err := w.LaunchInstance(fixture.Ctx, in)
	if err != nil {
		t.Fatal(err)
	}
	switch {
	case i.ID != "i-1", i.Name != "web", i.Status != model.Provisioning, i.NodeUID != n.UID:
		t.Errorf("launched %+v", i)
	case i.Addr != "10.213.0.2", i.CPULimit != 100, i.MemLimitMB != 512, i.Generation != 1:
		t.Errorf("launched %+v", i)
	case revision != i.Revision, i.DesiredRevision != i.Revision:
		t.Errorf("revision %d, instance %+v", revision, i)
	case !strings.HasSuffix(i.Machine, "-i-1-1"):
		t.Errorf("machine %q", i.Machine)
	}
	if free := w.Free(n); free.MemoryMB != 512 || free.CPUPercent != 300 {
		t.Errorf("free %+v, want 512 MiB and 300 %% (over-commit 2)", free)
	}
	a, err := w.Assignments(t.Context(), n.UID, 1)
	if err != nil {
		t.Fatal(err)
	}
	if len(a.Instances) != 1 || a.Instances[0].Env["TOKEN"] != "secret" || a.DesiredRevision != revision {
		t.Errorf("assignments %+v", a)
	}
	fixture.Eventually(t, "the agent is nudged", func() bool { return w.FakeAgents.Nudged.Load() == 1 })
	changes, err := w.LastChanges(fixture.Ctx, []string{"i-1"}, 5)
	if err != nil {
		t.Fatal(err)
	}
	if c := changes["i-1"]; len(c) != 1 || strings.Contains(c[0].Object, "secret") || c[0].Actor != "alice" {
		t.Errorf("change rows %+v", c)
	}
}

func TestLaunchInstance_RequestID(t *testing.T) {
	t.Parallel()
	dir := t.TempDir()
	w := fixture.Open(t, fixture.Setup{Dir: dir})
	w.Join(t, "n1", 4, 4096)
	in := fixture.Launch(model.Nano)
	in.RequestID = "r1"
	first := w.Launch(t, in)
	if again := w.Launch(t, in); again.ID != first.ID {
		t.Errorf("the same request made %s and %s", first.ID, again.ID)
	}
	other := in
	other.Type = model.Micro
	_, _, err := w.LaunchInstance(fixture.Ctx, other)
	fixture.WantCode(t, err, model.Conflict)
	if i, _, err := w.LaunchInstance(fixture.As("bob"), in); err != nil || i.ID == first.ID {
		t.Errorf("another caller's request of the same id gave %+v, %v", i, err)
	}
	w.Stop()
	w = fixture.Open(t, fixture.Setup{Dir: dir})
	if again := w.Launch(t, in); again.ID != first.ID {
		t.Errorf("after a restart the same request made %s, want %s", again.ID, first.ID)
	}
	refusedInput := fixture.Launch(model.Large)
	refusedInput.Type, refusedInput.RequestID = model.Large, "r2"
	refusedInput.NodeSelector = model.Map{"zone": "nowhere"}
	_, _, err = w.LaunchInstance(fixture.Ctx, refusedInput)
	fixture.WantCode(t, err, model.NoCapacity)
	refusedInput.NodeSelector = nil
	if _, _, err := w.LaunchInstance(fixture.Ctx, refusedInput); err != nil {
		t.Errorf("a refusal was remembered: %v", err)
	}
}

func TestLaunchInstance_NoCapacity(t *testing.T) {
	t.Parallel()
	w := fixture.Open(t, fixture.Setup{})
	_, _, err := w.LaunchInstance(fixture.Ctx, fixture.Launch(model.Nano))
	fixture.WantCode(t, err, model.NoCapacity)

	w.Join(t, "small", 1, 300)
	cordoned := w.Join(t, "cordoned", 8, 8192)
	if _, _, err := w.CordonNode(fixture.Ctx, string(cordoned.ID), "disk swap"); err != nil {
		t.Fatal(err)
	}
	gateway := fixture.NodeInput("gateway", 8, 8192)
	gateway.Role = model.ServiceRole
	if _, err := w.RegisterNode(fixture.Ctx, gateway); err != nil {
		t.Fatal(err)
	}
	w.Launch(t, fixture.Launch(model.Micro))
	_, _, err = w.LaunchInstance(fixture.Ctx, fixture.Launch(model.Micro))
	fixture.WantCode(t, err, model.NoCapacity)
	want := []model.Refusal{
		{NodeID: "cordoned", Reason: "it is cordoned", ReasonCode: model.BecauseCordoned},
		{NodeID: "gateway", Reason: "its role is SERVICE, not COMPUTE"},
		{NodeID: "small", Reason: "44 MiB of memory are free, 256 are needed", Need: new(256), Have: new(44)},
	}
	if diff := cmp.Diff(want, err.(*model.Error).Details["nodes"]); diff != "" {
		t.Errorf("the reasons are not those (-want +got):\n%s", diff)
	}
	_, _, err = w.LaunchInstance(fixture.Ctx, model.LaunchInstanceInput{Type: model.Nano, Image: "nosuch"})
	fixture.WantCode(t, err, model.Invalid)
	if !strings.Contains(err.Error(), `neither a node nor the server has the image "nosuch" (available: minimal)`) {
		t.Errorf("message %q", err)
	}
}

func TestLaunchInstance_QueueInOrder(t *testing.T) {
	t.Parallel()
	w := fixture.Open(t, fixture.Setup{Opts: registry.Options{MaxPending: 2}})
	n := w.Join(t, "n1", 8, 1024)
	tooLarge := fixture.Launch(model.Large)
	tooLarge.Queue = true
	_, _, err := w.LaunchInstance(fixture.Ctx, tooLarge)
	fixture.WantCode(t, err, model.NoCapacity) // it could never fit: said at once

	full := w.Launch(t, fixture.Launch(model.Medium))
	queued := fixture.Launch(model.Medium)
	queued.Queue = true
	waiting := w.Launch(t, queued)
	if waiting.Status != model.Pending || waiting.NodeUID != "" || waiting.Addr != "" {
		t.Fatalf("queued %+v", waiting)
	}
	second := w.Launch(t, queued)
	_, _, err = w.LaunchInstance(fixture.Ctx, queued)
	fixture.WantCode(t, err, model.Limit)
	_, _, err = w.LaunchInstance(fixture.Ctx, fixture.Launch(model.Medium))
	fixture.WantCode(t, err, model.NoCapacity)

	if _, _, err := w.TerminateInstance(fixture.Ctx, full.ID); err != nil {
		t.Fatal(err)
	}
	fixture.WantStatus(t, w, waiting.ID, model.Pending) // its node has not confirmed
	w.Report(t, n, 1, nil)
	fixture.WantStatus(t, w, full.ID, model.Terminated)
	placed := fixture.WantStatus(t, w, waiting.ID, model.Provisioning)
	if placed.NodeUID != n.UID || !placed.Reserved {
		t.Errorf("placed %+v", placed)
	}
	if placed.Addr == full.Addr {
		t.Errorf("the address %s did not rest", placed.Addr)
	}
	fixture.WantStatus(t, w, second.ID, model.Pending)
	if i, _, err := w.TerminateInstance(fixture.Ctx, second.ID); err != nil || i.Status != model.Terminated {
		t.Errorf("terminating a waiting instance: %+v, %v", i, err)
	}
	w.Join(t, "n2", 8, 1024) // nobody waits any more
	if free := w.Free(w.Node("n2")); free.MemoryMB != 1024 {
		t.Errorf("free on the new node %+v", free)
	}
}

func TestLaunchInstance_QueueDeadline(t *testing.T) {
	t.Parallel()
	w := fixture.Open(t, fixture.Setup{Opts: registry.Options{SweepInterval: time.Millisecond}})
	w.Join(t, "n1", 8, 128)
	w.Launch(t, fixture.Launch(model.Nano))
	in := fixture.Launch(model.Nano)
	wait := 20 * time.Millisecond
	in.Queue, in.QueueTimeout = true, &wait
	i := w.Launch(t, in)
	fixture.Eventually(t, "the waiting instance fails", func() bool { return w.Instance(i.ID).Status == model.Failed })
	if reason := w.Instance(i.ID).StatusReason; reason != "no node fitted before its deadline" {
		t.Errorf("reason %q", reason)
	}
	if gone, _, err := w.TerminateInstance(fixture.Ctx, i.ID); err != nil || gone.Status != model.Terminated {
		t.Errorf("terminate: %+v, %v", gone, err)
	}
}

func TestInstance_LifeCycle(t *testing.T) {
	t.Parallel()
	w := fixture.Open(t, fixture.Setup{})
	n := w.Join(t, "n1", 2, 600)
	i := w.Launch(t, fixture.Launch(model.Small))
	running := map[model.InstanceID]model.InstanceStatus{i.ID: model.Running}
	w.Report(t, n, 1, running)
	fixture.WantStatus(t, w, i.ID, model.Running)

	if got, _, err := w.StopInstance(fixture.Ctx, i.ID); err != nil || got.Status != model.Stopping || got.Desired != model.WantStopped {
		t.Fatalf("stop: %+v, %v", got, err)
	}
	w.Report(t, n, 2, running) // not yet
	fixture.WantStatus(t, w, i.ID, model.Stopping)
	w.Report(t, n, 3, map[model.InstanceID]model.InstanceStatus{i.ID: model.Failed}) // killed after the grace
	if got := fixture.WantStatus(t, w, i.ID, model.Stopped); got.Reserved {
		t.Errorf("a stopped instance holds its capacity: %+v", got)
	}
	other := w.Launch(t, fixture.Launch(model.Small)) // takes the freed capacity
	_, _, err := w.StartInstance(fixture.Ctx, i.ID)
	fixture.WantCode(t, err, model.NoCapacity)
	if _, _, err := w.TerminateInstance(fixture.Ctx, other.ID); err != nil {
		t.Fatal(err)
	}
	w.Report(t, n, 4, map[model.InstanceID]model.InstanceStatus{i.ID: model.Stopped})
	started, _, err := w.StartInstance(fixture.Ctx, i.ID)
	if err != nil || started.Generation != 2 || started.Status != model.Provisioning || !strings.HasSuffix(started.Machine, "-i-1-2") {
		t.Fatalf("start: %+v, %v", started, err)
	}
	w.Report(t, n, 5, running)
	again, _, err := w.RestartInstance(fixture.Ctx, i.ID)
	if err != nil || again.Generation != 3 || again.Status != model.Provisioning || !again.Reserved {
		t.Fatalf("restart: %+v, %v", again, err)
	}
	w.Report(t, n, 6, running)
	gone, _, err := w.TerminateInstance(fixture.Ctx, i.ID)
	if err != nil || gone.Status != model.Terminating {
		t.Fatalf("terminate: %+v, %v", gone, err)
	}
	_, _, err = w.StartInstance(fixture.Ctx, i.ID)
	fixture.WantCode(t, err, model.Conflict)
	w.Report(t, n, 7, running) // it is there still
	fixture.WantStatus(t, w, i.ID, model.Terminating)
	w.Report(t, n, 8, nil)
	fixture.WantStatus(t, w, i.ID, model.Terminated)
}

func TestInstance_TerminatedIsForgottenAfterItsTime(t *testing.T) {
	t.Parallel()
	w := fixture.Open(t, fixture.Setup{Opts: registry.Options{SweepInterval: time.Millisecond, TerminatedTTL: 10 * time.Millisecond}})
	n := w.Join(t, "n1", 2, 600)
	i := w.Launch(t, fixture.Launch(model.Nano))
	if _, _, err := w.TerminateInstance(fixture.Ctx, i.ID); err != nil {
		t.Fatal(err)
	}
	w.Report(t, n, 1, nil)
	fixture.Eventually(t, "the record goes", func() bool { return w.Instance(i.ID) == nil })
	changes, err := w.LastChanges(fixture.Ctx, []string{string(i.ID)}, 1)
	if err != nil || !changes[string(i.ID)][0].Deleted {
		t.Errorf("last change %+v, %v", changes, err)
	}
	_, _, err = w.TerminateInstance(fixture.Ctx, i.ID)
	fixture.WantCode(t, err, model.NotFound)
}

func TestIfMissing_ReturnsTheLiveInstance(t *testing.T) {
	h := fixture.NewHost(t, fixture.Setup{})
	in := fixture.Launch(model.Nano)
	in.IfMissing = true
	fixture.WantField(t, fixture.ErrOf3(h.LaunchInstance(fixture.Ctx, in)), "ifMissing")

	in.Name = "box"
	first := h.Launch(t, in)
	fixture.Equal(t, "the second launch", first.ID, h.Launch(t, in).ID)
	fixture.NoError(t, fixture.ErrOf3(h.TerminateInstance(fixture.Ctx, "box")))
	if h.Launch(t, in).ID == first.ID {
		t.Error("the launch returns an instance that is being terminated")
	}

	duplicate := in
	duplicate.IfMissing = false
	h.Launch(t, duplicate)
	fixture.WantCode(t, fixture.ErrOf3(h.LaunchInstance(fixture.Ctx, in)), model.Conflict)
}
