package volumes_test

import (
	"fmt"
	"slices"
	"strings"
	"testing"

	"github.com/muster-cloud/muster/model"
	"github.com/muster-cloud/muster/server/registry"
	"github.com/muster-cloud/muster/server/registry/test/fixture"
)

// naming is a launch with named volumes.
func naming(names ...string) model.LaunchInstanceInput {
	in := fixture.Launch(model.Nano)
	for _, name := range names {
		in.Volumes = append(in.Volumes, model.VolumeMount{Name: name, Path: "/" + name})
	}
	return in
}

// has reports a node's volumes and nothing else.
func has(w *fixture.Server, t *testing.T, n *model.Node, sequence int64, volumes ...string) {
	t.Helper()
	_, _, err := w.NodeSync.ReportInstances(fixture.Ctx, model.ReportInstancesInput{
		UID: n.UID, Incarnation: n.Incarnation, Sequence: sequence, Epoch: w.Insight.ServerInfo().Epoch, AppliedRevision: w.Fleet.DesiredRevision(n),
		Volumes: append([]string{}, volumes...), Instances: []model.InstanceReportInput{},
	})
	if err != nil {
		t.Fatal(err)
	}
}

// An instance is placed only on the node that has its volumes and allows its bind mounts, and a new volume on the
// emptiest.
func TestLaunchInstance_GoesToItsVolumes(t *testing.T) {
	t.Parallel()
	w := fixture.Open(t, fixture.Setup{})
	a := w.JoinWith(t, "a", 2048, []string{"data"}, "/srv/shared")
	b := w.JoinWith(t, "b", 64<<10, nil)
	if i := w.Launch(t, naming("data")); i.NodeUID != a.UID || len(i.Volumes) != 1 || i.Volumes[0].Path != "/data" {
		t.Errorf("launched with a volume of a: %+v", i)
	}
	first := w.Launch(t, naming("fresh"))
	if first.NodeUID != b.UID {
		t.Errorf("a new volume is on %s, want it where the most room is", first.NodeUID)
	}
	// Nothing was reported yet, and b is drained of room: the name has a home all the same.
	if _, _, err := w.Fleet.CordonNode(fixture.Ctx, "b", ""); err != nil {
		t.Fatal(err)
	}
	_, _, err := w.Fleet.LaunchInstance(fixture.Ctx, naming("fresh"))
	if got := fixture.CapacityReasons(t, err); got["b"] != "it is cordoned" || got["a"] != `the volume "fresh" is on node b, which is HEALTHY` {
		t.Errorf("reasons %v", got)
	}
	_, _, err = w.Fleet.LaunchInstance(fixture.Ctx, naming("data", "fresh"))
	if got := fixture.CapacityReasons(t, err); !strings.Contains(got["a"], `"fresh" is on node b`) {
		t.Errorf("reasons %v", got)
	}
	in := fixture.Launch(model.Nano)
	in.Volumes = []model.VolumeMount{{HostPath: "/srv/shared/x", Path: "/x"}}
	if i := w.Launch(t, in); i.NodeUID != a.UID {
		t.Errorf("with a host path that a allows it is on %s", i.NodeUID)
	}
	in.Volumes[0].HostPath = "/srv"
	_, _, err = w.Fleet.LaunchInstance(fixture.Ctx, in)
	if got := fixture.CapacityReasons(t, err); got["a"] != "it does not allow the bind mount /srv: start its agent with --allow-host-path /srv" {
		t.Errorf("reasons %v", got)
	}
	// What was never made is nobody's once its only user is gone.
	if _, _, err := w.Fleet.TerminateInstance(fixture.Ctx, first.ID); err != nil {
		t.Fatal(err)
	}
	w.Report(t, b, 1, nil)
	if i := w.Launch(t, naming("fresh")); i.NodeUID != a.UID {
		t.Errorf("it is on %s, want a", i.NodeUID)
	}
}

// An instance's volumes and bind mounts are in its node's assignments, also after a server restart.
func TestLaunchInstance_AssignsVolumes(t *testing.T) {
	t.Parallel()
	dir := t.TempDir()
	w := fixture.Open(t, fixture.Setup{Dir: dir})
	n := w.JoinWith(t, "a", 2048, nil, "/srv")
	in := naming("data")
	in.Volumes = append(in.Volumes, model.VolumeMount{HostPath: "/srv", Path: "/srv", ReadOnly: true})
	i := w.Launch(t, in)
	w.Stop()
	w = fixture.Open(t, fixture.Setup{Dir: dir})
	w.Returns(t, n)
	assigned, err := w.NodeSync.Assignments(fixture.Ctx, n.UID, 1)
	if err != nil || !slices.Equal(assigned.Instances[0].Volumes, in.Volumes) || !slices.Equal(w.View().Instance(i.ID).Volumes, in.Volumes) {
		t.Errorf("after a restart %+v is assigned, %v", assigned.Instances[0], err)
	}
}

// A queued instance waits for capacity on the node of its volume, without delaying other launches.
func TestLaunchInstance_WaitsForItsVolume(t *testing.T) {
	t.Parallel()
	w := fixture.Open(t, fixture.Setup{})
	a := w.JoinWith(t, "a", 256, []string{"data"})
	w.Join(t, "b", 8, 8192)
	full := fixture.Launch(model.Micro)
	full.NodeSelector = nil
	uid := string(a.UID)
	full.NodeID = &uid
	blocking := w.Launch(t, full)
	in := naming("data")
	in.Queue = true
	waiting := w.Launch(t, in)
	if waiting.Status != model.Pending {
		t.Fatalf("it is %s", waiting.Status)
	}
	if i := w.Launch(t, naming("other")); i.Status != model.Provisioning {
		t.Errorf("another one is %s", i.Status)
	}
	if _, _, err := w.Fleet.TerminateInstance(fixture.Ctx, blocking.ID); err != nil {
		t.Fatal(err)
	}
	w.Report(t, a, 1, nil)
	if i := fixture.WantStatus(t, w, waiting.ID, model.Provisioning); i.NodeUID != a.UID {
		t.Errorf("it is on %s, want a", i.NodeUID)
	}
}

// If two nodes have a volume of one name, a launch or a removal must name the node, until one volume is being removed.
func TestLaunchInstance_VolumeOnSeveralNodes(t *testing.T) {
	t.Parallel()
	w := fixture.Open(t, fixture.Setup{})
	w.JoinWith(t, "a", 2048, []string{"data"})
	b := w.JoinWith(t, "b", 2048, []string{"data"})
	_, _, err := w.Fleet.LaunchInstance(fixture.Ctx, naming("data"))
	if got := fixture.CapacityReasons(t, err); got["a"] != `several nodes have a volume "data" (a, b): choose one of these nodes` {
		t.Errorf("reasons %v", got)
	}
	in := naming("data")
	name := "b"
	in.NodeID = &name
	if i := w.Launch(t, in); i.NodeUID != b.UID {
		t.Errorf("it is on %s, want b", i.NodeUID)
	}
	_, _, err = w.Registry.Volumes.RemoveVolume(fixture.Ctx, model.RemoveVolumeInput{Name: "data"})
	fixture.WantCode(t, err, model.Conflict)
	name = "a"
	if _, _, err := w.Registry.Volumes.RemoveVolume(fixture.Ctx, model.RemoveVolumeInput{Name: "data", NodeID: &name}); err != nil {
		t.Fatal(err)
	}
	reader := naming("data")
	reader.Volumes[0].ReadOnly = true
	if i := w.Launch(t, reader); i.NodeUID != b.UID {
		t.Errorf("once a's is being removed it is on %s, want b", i.NodeUID)
	}
}

// A volume can be removed only when no instance has it, and then stays "removing", across a server restart, until its
// node reports it gone.
func TestRemoveVolume(t *testing.T) {
	t.Parallel()
	dir := t.TempDir()
	w := fixture.Open(t, fixture.Setup{Dir: dir})
	n := w.JoinWith(t, "a", 2048, []string{"data", "other"})
	i := w.Launch(t, naming("data"))
	remove := model.RemoveVolumeInput{Name: "data"}
	_, _, err := w.Registry.Volumes.RemoveVolume(fixture.Ctx, remove)
	fixture.WantCode(t, err, model.Conflict)
	if users := w.Registry.Volumes.VolumeUsers(&model.Volume{Name: "data", NodeUID: n.UID}); len(users) != 1 || users[0].ID != i.ID {
		t.Errorf("used by %v", users)
	}
	w.Report(t, n, 1, map[model.InstanceID]model.InstanceStatus{i.ID: model.Stopped})
	_, _, err = w.Registry.Volumes.RemoveVolume(fixture.Ctx, remove) // one that is stopped can be started again
	fixture.WantCode(t, err, model.Conflict)
	if _, _, err := w.Fleet.TerminateInstance(fixture.Ctx, i.ID); err != nil {
		t.Fatal(err)
	}
	_, _, err = w.Registry.Volumes.RemoveVolume(fixture.Ctx, remove) // its node still has it
	fixture.WantCode(t, err, model.Conflict)
	w.Report(t, n, 2, nil)

	before := w.Fleet.DesiredRevision(n)
	for range 2 { // the second time changes nothing
		if o, _, err := w.Registry.Volumes.RemoveVolume(fixture.Ctx, remove); err != nil || !o.Removing {
			t.Fatalf("removed %+v, %v", o, err)
		}
	}
	moved := w.Fleet.DesiredRevision(n)
	if moved <= before {
		t.Errorf("the node's desired revision stays at %d", moved)
	}
	_, _, err = w.Fleet.LaunchInstance(fixture.Ctx, naming("data"))
	if got := fixture.CapacityReasons(t, err); got["a"] != `its volume "data" is being removed` {
		t.Errorf("reasons %v", got)
	}
	w.Stop()
	w = fixture.Open(t, fixture.Setup{Dir: dir})
	if got := w.Fleet.DesiredRevision(n); got != moved {
		t.Errorf("after a restart the desired revision is %d, want %d", got, moved)
	}
	w.Returns(t, n)
	if assigned, err := w.NodeSync.Assignments(fixture.Ctx, n.UID, 1); err != nil || !slices.Equal(assigned.RemoveVolumes, []string{"data"}) {
		t.Errorf("assigned %+v, %v", assigned, err)
	}
	has(w, t, n, 3, "data", "other") // not yet
	if got := w.Volumes(t); !slices.Equal(got, []string{"data on a removing", "other on a"}) {
		t.Errorf("volumes %v", got)
	}
	has(w, t, n, 4, "other")
	if got := w.Volumes(t); !slices.Equal(got, []string{"other on a"}) {
		t.Errorf("volumes %v", got)
	}
	if assigned, err := w.NodeSync.Assignments(fixture.Ctx, n.UID, 1); err != nil || len(assigned.RemoveVolumes) > 0 {
		t.Errorf("assigned %+v, %v", assigned, err)
	}
	_, _, err = w.Registry.Volumes.RemoveVolume(fixture.Ctx, remove)
	fixture.WantCode(t, err, model.NotFound)
	w.Launch(t, naming("data"))
}

// The volumes of a removed node are no longer listed, and their names are free on other nodes.
func TestVolumes_OfNodesThatAreGone(t *testing.T) {
	t.Parallel()
	w := fixture.Open(t, fixture.Setup{Opts: registry.Options{}})
	w.JoinWith(t, "a", 2048, []string{"data"})
	b := w.Join(t, "b", 8, 2048)
	if _, _, err := w.Fleet.RemoveNode(fixture.Ctx, "a", model.WarnNodeInUse); err != nil {
		t.Fatal(err)
	}
	if got := w.Volumes(t); len(got) > 0 {
		t.Errorf("volumes of a node that was removed: %v", got)
	}
	if i := w.Launch(t, naming("data")); i.NodeUID != b.UID {
		t.Errorf("it is on %s, want b", i.NodeUID)
	}
}

// Paging lists each volume once for every node that has it, sorted by name, and the list can be limited to one node.
func TestVolumes_Pages(t *testing.T) {
	t.Parallel()
	w := fixture.Open(t, fixture.Setup{})
	var all []string
	for i := range 5 {
		all = append(all, fmt.Sprintf("v%d", i))
	}
	w.JoinWith(t, "a", 2048, all)
	w.JoinWith(t, "b", 2048, []string{"v2", "w"})
	var got []string
	two := 2
	page := model.PageInput{First: &two}
	for {
		c, err := w.Seen(fixture.Ctx).Volumes(nil, page)
		if err != nil {
			t.Fatal(err)
		}
		for _, e := range c.Edges {
			got = append(got, e.Node.Name)
		}
		if !c.PageInfo.HasNextPage {
			break
		}
		page.After = c.PageInfo.EndCursor
	}
	if want := []string{"v0", "v1", "v2", "v2", "v3", "v4", "w"}; !slices.Equal(got, want) {
		t.Errorf("%v, want %v", got, want)
	}
	name := "b"
	if c, err := w.Seen(fixture.Ctx).Volumes(&name, model.PageInput{}); err != nil || c.TotalCount() != 2 {
		t.Errorf("on b: %+v, %v", c, err)
	}
}
