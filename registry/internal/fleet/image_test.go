package fleet_test

import (
	"fmt"
	"sync"
	"testing"

	"github.com/muster-cloud/muster/model"
	"github.com/muster-cloud/muster/registry/internal/test/fixture"
)

func TestImages_AreKept(t *testing.T) {
	t.Parallel()
	dir := t.TempDir()
	w := fixture.Open(t, fixture.Setup{Dir: dir})
	first := w.Put(t, "web", fixture.Digest("a"))
	if again := w.Put(t, "web", fixture.Digest("a")); again.Revision != first.Revision {
		t.Errorf("the same again is revision %d, was %d", again.Revision, first.Revision)
	}
	w.Put(t, "base", fixture.Digest("b"))
	newer := w.Put(t, "web", fixture.Digest("c"))
	for name, in := range map[string]model.Image{"a name": {Name: "../web", Digest: fixture.Digest("a")}, "a digest": {Name: "web", Digest: "sha256:abc"}} {
		if _, _, err := w.PutImage(fixture.Ctx, in); model.CodeOf(err) != model.Invalid {
			t.Errorf("%s that is none: %v", name, err)
		}
	}
	w.Stop()
	w = fixture.Open(t, fixture.Setup{Dir: dir})
	if got := w.Image("web"); got == nil || *got != *newer {
		t.Errorf("after a restart it is %+v, want %+v", got, newer)
	}
	one := 1
	page, err := w.Images(model.PageInput{First: &one})
	if err != nil || len(page.Edges) != 1 || page.Edges[0].Node.Name != "base" || page.TotalCount() != 2 || !page.PageInfo.HasNextPage {
		t.Fatalf("the first page is %+v, %v", page, err)
	}
	page, err = w.Images(model.PageInput{First: &one, After: page.PageInfo.EndCursor})
	if err != nil || len(page.Edges) != 1 || page.Edges[0].Node.Name != "web" || page.PageInfo.HasNextPage {
		t.Fatalf("the second page is %+v, %v", page, err)
	}
	if _, used, _, err := w.RemoveImage(fixture.Ctx, "base"); err != nil || used != 0 {
		t.Errorf("remove: %d use it, %v", used, err)
	}
	_, _, _, err = w.RemoveImage(fixture.Ctx, "base")
	fixture.WantCode(t, err, model.NotFound)
	id := "image/web"
	changes, err := w.Changes(fixture.Ctx, nil, &id, nil)
	if err != nil || len(changes.Edges) != 2 || changes.Edges[1].Node.Reason != "imported anew" || changes.Edges[1].Node.PreviousRevision != first.Revision {
		t.Errorf("its changes are %+v, %v", changes, err)
	}
}

func TestImages_OfOneNameAtOnce(t *testing.T) {
	t.Parallel()
	w := fixture.Open(t, fixture.Setup{})
	var group sync.WaitGroup
	for k := range 16 {
		group.Go(func() { w.Put(t, "web", fixture.Digest(fmt.Sprintf("%x", k))) })
	}
	group.Wait()
	id := "image/web"
	changes, err := w.Changes(fixture.Ctx, nil, &id, nil)
	if err != nil || len(changes.Edges) != 16 {
		t.Fatalf("%d changes, %v", len(changes.Edges), err)
	}
	if last := w.Image("web"); last.Revision != changes.Edges[15].Node.Revision {
		t.Errorf("it is that of revision %d, the last change is %d", last.Revision, changes.Edges[15].Node.Revision)
	}
}

func TestImages_AnInstanceKeepsItsVersion(t *testing.T) {
	t.Parallel()
	w := fixture.Open(t, fixture.Setup{})
	n := w.Join(t, "n1", 8, 8192)
	in := fixture.Launch(model.Nano)
	in.Image = "web"
	_, _, err := w.LaunchInstance(fixture.Ctx, in)
	fixture.WantCode(t, err, model.Invalid)
	w.Put(t, "web", fixture.Digest("a"))
	old := w.Launch(t, in)
	w.Put(t, "web", fixture.Digest("b"))
	next := w.Launch(t, in)
	own := w.Launch(t, fixture.Launch(model.Nano))
	if old.ImageDigest != fixture.Digest("a") || next.ImageDigest != fixture.Digest("b") || own.ImageDigest != "" {
		t.Errorf("they start from %q, %q and %q", old.ImageDigest, next.ImageDigest, own.ImageDigest)
	}
	if _, used, _, err := w.RemoveImage(fixture.Ctx, "web"); err != nil || used != 1 {
		t.Errorf("of the newest version it is said that %d use it, %v", used, err)
	}
	_, _, err = w.LaunchInstance(fixture.Ctx, in)
	fixture.WantCode(t, err, model.Invalid)
	again, _, err := w.RestartInstance(fixture.Ctx, old.ID)
	if err != nil || again.ImageDigest != fixture.Digest("a") {
		t.Errorf("restarted it starts from %q, %v", again.ImageDigest, err)
	}
	assigned, err := w.Assignments(t.Context(), n.UID, n.Incarnation)
	if err != nil || len(assigned.Instances) != 3 || assigned.Instances[0].ImageDigest != fixture.Digest("a") {
		t.Errorf("assigned is %+v, %v", assigned, err)
	}
	// What is needed is what something was launched from, until that is gone.
	if need := w.ImageDigests(); len(need) != 2 || !need[fixture.Digest("a")] || !need[fixture.Digest("b")] {
		t.Errorf("needed is %v", need)
	}
	if _, _, err := w.TerminateInstance(fixture.Ctx, old.ID); err != nil {
		t.Fatal(err)
	}
	if need := w.ImageDigests(); len(need) != 2 {
		t.Errorf("while it is terminating needed is %v", need)
	}
	w.Report(t, n, 1, map[model.InstanceID]model.InstanceStatus{next.ID: model.Running, own.ID: model.Running})
	if need := w.ImageDigests(); len(need) != 1 || !need[fixture.Digest("b")] {
		t.Errorf("once it is terminated needed is %v", need)
	}
}

func TestImages_AnImportPlacesThoseThatWaitForIt(t *testing.T) {
	t.Parallel()
	w := fixture.Open(t, fixture.Setup{})
	w.Join(t, "n1", 8, 8192)
	in := fixture.Launch(model.Nano)
	in.Image, in.Queue = "web", true
	waits := w.Launch(t, in)
	if waits.Status != model.Pending || waits.ImageDigest != "" {
		t.Fatalf("it is %+v", waits)
	}
	w.Put(t, "web", fixture.Digest("a"))
	if got := w.Instance(waits.ID); got.Status != model.Provisioning || got.ImageDigest != fixture.Digest("a") {
		t.Errorf("after the import it is %s of %q", got.Status, got.ImageDigest)
	}
}

func TestImages_TheReasonOfProvisioningIsShown(t *testing.T) {
	t.Parallel()
	w := fixture.Open(t, fixture.Setup{})
	n := w.Join(t, "n1", 8, 8192)
	w.Put(t, "web", fixture.Digest("a"))
	in := fixture.Launch(model.Nano)
	in.Image = "web"
	i := w.Launch(t, in)
	tell := func(sequence int64, status model.InstanceStatus, reason string) {
		t.Helper()
		_, _, err := w.ReportInstances(fixture.Ctx, model.ReportInstancesInput{
			UID: n.UID, Incarnation: n.Incarnation, Sequence: sequence, Epoch: w.ServerInfo().Epoch, AppliedRevision: w.DesiredRevision(n),
			Images: []string{"minimal", model.ImageRef("web", fixture.Digest("a"))},
			Instances: []model.InstanceReportInput{{
				Machine: i.Machine, Epoch: w.ServerInfo().Epoch, ID: i.ID, Generation: 1, Status: status, Reason: reason, ImageDigest: fixture.Digest("a"),
			}},
		})
		if err != nil {
			t.Fatal(err)
		}
	}
	tell(1, model.Provisioning, "pulling image web")
	if got := w.Instance(i.ID); got.Status != model.Provisioning || got.StatusReason != "pulling image web" {
		t.Errorf("it is %s: %s", got.Status, got.StatusReason)
	}
	tell(2, model.Running, "")
	if got := w.Instance(i.ID); got.Status != model.Running || got.StatusReason != "" {
		t.Errorf("it is %s: %s", got.Status, got.StatusReason)
	}
	if !w.Node("n1").HasImage("other name", fixture.Digest("a")) || w.Node("n1").HasImage("web", "") {
		t.Errorf("the node has %v", w.Node("n1").Images)
	}
}

// A machine that another history launched keeps what its disk stands on.
func TestImages_AnAdoptedInstanceKeepsItsImage(t *testing.T) {
	t.Parallel()
	w := fixture.Open(t, fixture.Setup{})
	n := w.Join(t, "n1", 8, 8192)
	_, _, err := w.ReportInstances(fixture.Ctx, model.ReportInstancesInput{
		UID: n.UID, Incarnation: n.Incarnation, Sequence: 1, Epoch: w.ServerInfo().Epoch,
		Instances: []model.InstanceReportInput{{
			Machine: "other-i-7-1", Epoch: "another", ID: "i-7", Generation: 1, Status: model.Running,
			BaseImage: "web", ImageDigest: fixture.Digest("a"), CPULimit: 25, MemLimitMB: 128,
		}},
	})
	if err != nil {
		t.Fatal(err)
	}
	i, _, err := w.AdoptInstance(fixture.Ctx, "i-1")
	if err != nil || i.ImageDigest != fixture.Digest("a") {
		t.Errorf("adopted it is %+v, %v", i, err)
	}
}
