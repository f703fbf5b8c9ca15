package access_test

import (
	"testing"

	"github.com/google/go-cmp/cmp"

	"github.com/muster-cloud/muster/model"
	"github.com/muster-cloud/muster/server/core"
	"github.com/muster-cloud/muster/server/core/fixture"
)

// For a queued instance, PendingBecause gives each node's reason to refuse it, such as too little memory, a cordon or a
// port that is taken. A placed instance has no reasons.
func TestPendingBecause(t *testing.T) {
	t.Parallel()
	w := fixture.Open(t, fixture.Setup{Opts: core.Options{PublishFrom: 30000, PublishTo: 30001}})
	const cpus, littleMemoryMB, muchMemoryMB = 8, 1024, 8192
	w.Join(t, "a", cpus, littleMemoryMB)
	w.Join(t, "b", cpus, muchMemoryMB)
	full := w.Launch(t, model.LaunchInstanceInput{Type: model.Small, Image: "minimal", NodeID: new("a")})
	if _, _, err := w.Fleet.CordonNode(fixture.Ctx, "b", "disk swap"); err != nil {
		t.Fatal(err)
	}
	queued := fixture.Launch(model.Medium)
	queued.Queue = true
	i := w.Launch(t, queued)
	wants := func(when string, want ...*model.Refusal) {
		t.Helper()
		got, err := w.Seen(fixture.Ctx).PendingBecause(w.View().Instance(i.ID), nil)
		if diff := cmp.Diff(want, got); err != nil || diff != "" {
			t.Errorf("%s: %v (-want +got):\n%s", when, err, diff)
		}
	}
	cordoned := &model.Refusal{NodeID: "b", Reason: "it is cordoned", ReasonCode: model.BecauseCordoned}
	wants("while it waits", &model.Refusal{
		NodeID: "a", Reason: "512 MiB of memory are free, 1024 are needed", Need: new(1024), Have: new(512),
	}, cordoned)
	if got, err := w.Seen(fixture.Ctx).PendingBecause(i, new(1)); err != nil || len(got) != 1 || got[0].NodeID != "a" {
		t.Errorf("the first one: %v, %v", got, err)
	}
	if _, err := w.Seen(fixture.Ctx).PendingBecause(i, new(101)); model.CodeOf(err) != model.Invalid {
		t.Errorf("101 of them: %v, want INVALID", err)
	}

	// A port of the node is what speaks against it.
	in := model.DeployServiceInput{Name: "web", Command: []string{"httpd"}, Port: 80, Publish: &model.Published{Port: 8080, Protocol: model.TCP}}
	in.InstanceID = &full.ID
	holder, _, err := w.Services.DeployService(fixture.Ctx, in)
	if err != nil {
		t.Fatal(err)
	}
	in.InstanceID, in.Type, in.Queue = nil, new(model.Nano), true
	waiting, _, err := w.Services.DeployService(fixture.Ctx, in)
	if err != nil {
		t.Fatal(err)
	}
	i = w.View().Instance(waiting.InstanceID)
	wants("with a port that is taken", &model.Refusal{NodeID: "a", Reason: "its port 8080 is used by the service " + string(holder.ID)}, cordoned)

	if _, _, err := w.Fleet.UncordonNode(fixture.Ctx, "b"); err != nil {
		t.Fatal(err)
	}
	if i = w.View().Instance(i.ID); i.Status != model.Provisioning {
		t.Fatalf("it is %s when b may be used", i.Status)
	}
	wants("when it does not wait")
	if got, err := w.Seen(fixture.Ctx).PendingBecause(i, nil); err != nil || got != nil {
		t.Errorf("it is because of %v, %v when it does not wait, want nil", got, err)
	}
}

// A key that is limited to some nodes learns why those nodes refuse a queued instance, and nothing about the other
// nodes.
func TestPendingBecause_IsOfNodesThatAreSeen(t *testing.T) {
	t.Parallel()
	w := newScopedCluster(t, model.Viewer)
	in := fixture.Launch(model.Nano)
	in.Queue, in.NodeSelector, in.NodeID = true, model.Map{"none": "has it"}, new("a1")
	i := w.Launch(t, in)
	want := []*model.Refusal{
		{NodeID: "a1", Reason: "it lacks the requested labels"},
		{NodeID: "a2", Reason: "another node was requested"},
	}
	got, err := w.Seen(w.holder).PendingBecause(i, nil)
	if diff := cmp.Diff(want, got); err != nil || diff != "" {
		t.Errorf("%v (-want +got):\n%s", err, diff)
	}
	if all, _ := w.Seen(fixture.Ctx).PendingBecause(i, nil); len(all) != 3 {
		t.Errorf("who sees all is told %v", all)
	}
}
