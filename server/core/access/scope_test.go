package access_test

import (
	"context"
	"errors"
	"fmt"
	"slices"
	"strings"
	"testing"

	"github.com/muster-cloud/muster/model"
	"github.com/muster-cloud/muster/server/base/state"
	"github.com/muster-cloud/muster/server/base/watch"
	"github.com/muster-cloud/muster/server/core/fixture"
)

// scopedCluster is a server of nodes inside of a scope (a1, a2) and outside of it (b1), with an
// instance and a volume on each of a1 and b1, and one that waits for no node of its own.
type scopedCluster struct {
	*fixture.Server
	a1, a2, b1     *model.Node
	in, out, waits *model.Instance
	holder         context.Context // of the scope
}

func newScopedCluster(t *testing.T, role model.Role) *scopedCluster {
	t.Helper()
	w := &scopedCluster{Server: fixture.Open(t, fixture.Setup{})}
	for id, n := range map[string]**model.Node{"a1": &w.a1, "a2": &w.a2, "b1": &w.b1} {
		in := nodeInput(id)
		if id != "a2" {
			in.Volumes = []string{"on-" + id, "everywhere"}
		}
		out, err := w.NodeSync.RegisterNode(fixture.Ctx, in)
		if err != nil {
			t.Fatal(err)
		}
		*n = out.Node
	}
	launchOn := func(node string) *model.Instance {
		in := fixture.Launch(model.Nano)
		in.NodeID = &node
		return w.Launch(t, in)
	}
	w.in, w.out = launchOn("a1"), launchOn("b1")
	in := fixture.Launch(model.Nano)
	in.Queue, in.NodeSelector = true, model.Map{"none": "has it"}
	w.waits = w.Launch(t, in)
	_, text := w.MustCreateKey(t, model.CreateAccessKeyInput{Name: "team-a", Role: role, Scope: &model.KeyScope{Nodes: []string{"a*"}}})
	w.holder = w.Server.Holder(t, text)
	return w
}

// listing describes a page of a list.
type listing struct {
	IDs   string // separated by spaces
	Total int    // on all pages
	Error string
}

func nodeIDs(c *model.NodeConnection, err error) listing {
	if err != nil {
		return listing{Error: err.Error()}
	}
	var ids []string
	for _, e := range c.Edges {
		ids = append(ids, string(e.Node.ID))
	}
	return listing{IDs: strings.Join(ids, " "), Total: c.TotalCount()}
}

func instanceIDs(c *model.InstanceConnection, err error) listing {
	if err != nil {
		return listing{Error: err.Error()}
	}
	var ids []string
	for _, e := range c.Edges {
		ids = append(ids, string(e.Node.ID))
	}
	return listing{IDs: strings.Join(ids, " "), Total: c.TotalCount()}
}

// With a key that is limited to some nodes, queries and counts have only those nodes, with their instances and volumes.
// Any other node looks like one that does not exist.
func TestScope_WhatIsRead(t *testing.T) {
	t.Parallel()
	for _, role := range []model.Role{model.Viewer, model.Operator} {
		t.Run(string(role), func(t *testing.T) {
			w := newScopedCluster(t, role)
			seen, page := w.Seen(w.holder), model.PageInput{}
			for what, c := range map[string]struct{ got, want listing }{
				"nodes":                    {nodeIDs(seen.Nodes(nil, page)), listing{IDs: "a1 a2", Total: 2}},
				"nodes, one at a time":     {nodeIDs(seen.Nodes(nil, model.PageInput{First: new(1)})), listing{IDs: "a1", Total: 2}},
				"instances":                {instanceIDs(seen.Instances(nil, page)), listing{IDs: string(w.in.ID), Total: 1}},
				"instances of a node":      {instanceIDs(seen.Instances(&model.InstanceFilter{NodeID: new("a1")}, page)), listing{IDs: string(w.in.ID), Total: 1}},
				"instances after another":  {instanceIDs(seen.Instances(nil, model.PageInput{After: edgeOf(t, w)})), listing{Total: 1}},
				"everybody's nodes":        {nodeIDs(w.Seen(fixture.Ctx).Nodes(nil, page)), listing{IDs: "a1 a2 b1", Total: 3}},
				"everybody's instances":    {instanceIDs(w.Seen(fixture.Ctx).Instances(nil, page)), listing{IDs: "i-1 i-2 i-3", Total: 3}},
				"a scope that is none yet": {nodeIDs(w.Seen(scoped(t, w, "zzz*")).Nodes(nil, page)), listing{Total: 0}},
			} {
				if c.got != c.want {
					t.Errorf("%s: %+v, want %+v", what, c.got, c.want)
				}
			}
			for id, want := range map[string]bool{"a1": true, string(w.a1.UID): true, "b1": false, string(w.b1.UID): false} {
				if (seen.Node(id) != nil) != want {
					t.Errorf("node %s is seen: %v", id, !want)
				}
			}
			for i, want := range map[*model.Instance]bool{w.in: true, w.out: false, w.waits: false} {
				if (seen.Instance(i.ID) != nil) != want {
					t.Errorf("instance %s is seen: %v", i.ID, !want)
				}
			}
			_, err := seen.Instances(&model.InstanceFilter{NodeID: new("b1")}, page)
			foreign := err
			_, err = seen.Instances(&model.InstanceFilter{NodeID: new("none")}, page)
			if model.CodeOf(foreign) != model.NotFound || strings.ReplaceAll(foreign.Error(), "b1", "none") != err.Error() {
				t.Errorf("a node out of the scope is told from one that is not there: %v and %v", foreign, err)
			}
			h := seen.ClusterHealth()
			if n := h.Nodes[0].Count; n != 2 || len(h.Instances) != 1 || h.Instances[0].Count != 1 {
				t.Errorf("health counts %d nodes and %+v", n, h.Instances)
			}
			volumes, err := seen.Volumes(nil, page)
			if err != nil || volumes.TotalCount() != 2 || slices.ContainsFunc(volumes.Edges, func(e *model.VolumeEdge) bool { return e.Node.NodeUID != w.a1.UID }) {
				t.Errorf("%d volumes, %v", volumes.TotalCount(), err)
			}
			_, err = seen.Volumes(new("b1"), page)
			fixture.WantCode(t, err, model.NotFound)
		})
	}
}

// edgeOf is the cursor of the instance that is out of the scope.
func edgeOf(t *testing.T, w *scopedCluster) *string {
	t.Helper()
	c, err := w.Insight.Instances(state.Everything, &model.InstanceFilter{NodeID: new("b1")}, model.PageInput{})
	if err != nil {
		t.Fatal(err)
	}
	return &c.Edges[0].Cursor
}

func scoped(t *testing.T, w *scopedCluster, patterns ...string) context.Context {
	t.Helper()
	_, text := w.MustCreateKey(t, model.CreateAccessKeyInput{Name: "scoped", Role: model.Operator, Scope: &model.KeyScope{Nodes: patterns}})
	return w.Server.Holder(t, text)
}

// With a key that is limited to some nodes, the change log has only the changes of those nodes and their instances.
// Nobody gets the changes of keys and tokens, not even an ADMIN.
func TestScope_Changes(t *testing.T) {
	t.Parallel()
	w := newScopedCluster(t, model.Viewer)
	for range 20 { // much that is not seen, before a little that is
		for _, f := range []func() error{
			func() error { _, _, err := w.Fleet.CordonNode(fixture.Ctx, "b1", ""); return err },
			func() error { _, _, err := w.Fleet.UncordonNode(fixture.Ctx, "b1"); return err },
		} {
			if err := f(); err != nil {
				t.Fatal(err)
			}
		}
	}
	if _, _, err := w.Fleet.CordonNode(fixture.Ctx, "a1", "last"); err != nil {
		t.Fatal(err)
	}
	var got []string
	var since *model.Cursor
	for {
		page, err := w.Insight.Changes(w.holder, since, nil, new(2))
		if err != nil {
			t.Fatal(err)
		}
		for _, e := range page.Edges {
			got = append(got, string(e.Node.Kind)+" "+e.Node.ObjectID)
			since = new(e.Cursor)
		}
		if !page.PageInfo.HasNextPage {
			break
		}
	}
	want := []string{"NODE " + string(w.a1.UID), "NODE " + string(w.a2.UID), "INSTANCE " + string(w.in.ID), "NODE " + string(w.a1.UID)}
	slices.Sort(got)
	slices.Sort(want)
	if !slices.Equal(got, want) {
		t.Errorf("changes\n%q, want\n%q", got, want)
	}
	var reads []int64 // the least counts, because the statements of controllers add to any of them
	for range 5 {
		before := w.Database.Statements()
		if _, err := w.Insight.Changes(w.holder, nil, nil, new(1)); err != nil {
			t.Fatal(err)
		}
		reads = append(reads, w.Database.Statements()-before)
	}
	if n := slices.Min(reads); n > 2 {
		t.Errorf("%d reads of the log for one change", n)
	}
	for _, id := range []string{"b1", string(w.b1.UID), string(w.out.ID), string(w.waits.ID), "k-1", "t-1"} {
		if page, err := w.Insight.Changes(w.holder, nil, &id, nil); err != nil || len(page.Edges) > 0 {
			t.Errorf("%d changes of %s, %v", len(page.Edges), id, err)
		}
	}
	// Those of keys and tokens are for nobody.
	for _, id := range []string{"k-1", "t-1"} {
		if page, err := w.Insight.Changes(fixture.Ctx, nil, &id, nil); err != nil || len(page.Edges) > 0 {
			t.Errorf("%d changes of %s for an ADMIN, %v", len(page.Edges), id, err)
		}
	}
}

// brief describes an event by its type and its object, with "left" if the subscriber must drop that object.
func brief(e *model.Event) string {
	line := string(e.Type)
	switch {
	case e.Node != nil:
		line += " " + string(e.Node.ID)
	case e.Instance != nil:
		line += " " + string(e.Instance.ID)
	}
	if e.Left {
		line += " left"
	}
	return line
}

// With a key that is limited to some nodes, each subscription delivers only those nodes and their instances, in the
// present state and in later changes.
func TestScope_Subscriptions(t *testing.T) {
	t.Parallel()
	for name, c := range map[string]struct {
		watch func(context.Context, *scopedCluster) (<-chan *model.Event, error)
		want  []string
	}{
		"nodes": {func(ctx context.Context, w *scopedCluster) (<-chan *model.Event, error) {
			return w.Subscriptions.WatchNodes(ctx, nil, watch.Request{Initial: true})
		}, []string{"PRESENT a1", "PRESENT a2", "SYNCED", "CHANGE a1", "CHANGE a2 left"}},
		"instances": {func(ctx context.Context, w *scopedCluster) (<-chan *model.Event, error) {
			return w.Subscriptions.WatchInstances(ctx, nil, watch.Request{Initial: true})
		}, []string{"PRESENT i-1", "SYNCED", "CHANGE i-4", "CHANGE i-4"}},
		"instances of a status": {func(ctx context.Context, w *scopedCluster) (<-chan *model.Event, error) {
			return w.Subscriptions.WatchInstances(ctx, &model.InstanceFilter{Status: []model.InstanceStatus{model.Provisioning}}, watch.Request{Initial: true})
		}, []string{"PRESENT i-1", "SYNCED", "CHANGE i-4", "CHANGE i-4 left"}},
		"health": {func(ctx context.Context, w *scopedCluster) (<-chan *model.Event, error) {
			return w.Subscriptions.WatchHealth(ctx, nil, watch.Request{Initial: true})
		}, []string{"PRESENT a1", "PRESENT a2", "PRESENT i-1", "SYNCED", "CHANGE i-4", "CHANGE a1", "CHANGE a2 left", "CHANGE i-4"}},
	} {
		t.Run(name, func(t *testing.T) {
			w := newScopedCluster(t, model.Viewer)
			ctx, cancel := context.WithCancel(w.holder)
			defer cancel()
			events, err := c.watch(ctx, w)
			if err != nil {
				t.Fatal(err)
			}
			var got []string
			take := func() {
				got = append(got, brief(<-events))
			}
			for len(got) == 0 || got[len(got)-1] != "SYNCED" {
				take()
			}
			w.happen(t)
			for len(got) < len(c.want) {
				take()
			}
			for k := range got {
				if c.want[k] != got[k] {
					t.Fatalf("told\n%q, want\n%q", got, c.want)
				}
			}
		})
	}
}

// happen has everything happen inside and outside of the scope, the outside first.
func (w *scopedCluster) happen(t *testing.T) {
	t.Helper()
	for _, id := range []string{"b1", "a2"} {
		in := fixture.Launch(model.Nano)
		in.NodeID = &id
		if id == "a2" { // i-4 is the one inside
			w.Launch(t, in)
			continue
		}
		if _, _, err := w.Fleet.CordonNode(fixture.Ctx, "b1", ""); err != nil {
			t.Fatal(err)
		}
		if _, _, err := w.Fleet.TerminateInstance(fixture.Ctx, w.out.ID); err != nil {
			t.Fatal(err)
		}
		if _, _, err := w.Fleet.LabelInstance(fixture.Ctx, model.LabelInput{ID: string(w.waits.ID), Set: model.Map{"a": "b"}}); err != nil {
			t.Fatal(err)
		}
		if _, _, err := w.Fleet.RemoveNode(fixture.Ctx, "b1", model.WarnNodeInUse); err != nil {
			t.Fatal(err)
		}
	}
	if _, _, err := w.Fleet.CordonNode(fixture.Ctx, "a1", ""); err != nil {
		t.Fatal(err)
	}
	if _, _, err := w.Fleet.RemoveNode(fixture.Ctx, "a2", model.WarnNodeInUse); err != nil {
		t.Fatal(err)
	}
}

// A subscription or a log that names a node or an instance outside the key's scope gets NOT_FOUND.
func TestScope_SubscriptionsByWhatIsOutside(t *testing.T) {
	t.Parallel()
	w := newScopedCluster(t, model.Viewer)
	q := watch.Request{}
	for name, err := range map[string]error{
		"instances of a node":   fixture.ErrOf(w.Subscriptions.WatchInstances(w.holder, &model.InstanceFilter{NodeID: new("b1")}, q)),
		"health of a node":      fixture.ErrOf(w.Subscriptions.WatchHealth(w.holder, &model.HealthFilter{NodeID: new("b1")}, q)),
		"health of a uid":       fixture.ErrOf(w.Subscriptions.WatchHealth(w.holder, &model.HealthFilter{NodeID: new(string(w.b1.UID))}, q)),
		"health of what waits":  fixture.ErrOf(w.Subscriptions.WatchHealth(w.holder, &model.HealthFilter{InstanceID: &w.waits.ID}, q)),
		"health of an instance": fixture.ErrOf(w.Subscriptions.WatchHealth(w.holder, &model.HealthFilter{InstanceID: &w.out.ID}, q)),
		"logs":                  w.AgentCalls.InstanceLogs(w.holder, model.InstanceLogsInput{ID: w.out.ID}, func(*model.LogPiece) error { return errors.New("a piece") }),
	} {
		if model.CodeOf(err) != model.NotFound {
			t.Errorf("%s: %v", name, err)
		}
	}
}

// An OPERATOR key that is limited to some nodes gets NOT_FOUND for a mutation of another node or its instance, and
// FORBIDDEN for one that concerns the whole cluster.
func TestScope_ChangesOfWhatIsOutside(t *testing.T) {
	t.Parallel()
	w := newScopedCluster(t, model.Operator)
	for name, do := range map[string]func(ctx context.Context, node string, instance model.InstanceID) error{
		"cordon": func(ctx context.Context, n string, _ model.InstanceID) error {
			_, _, err := w.Fleet.CordonNode(ctx, n, "")
			return err
		},
		"uncordon": func(ctx context.Context, n string, _ model.InstanceID) error {
			_, _, err := w.Fleet.UncordonNode(ctx, n)
			return err
		},
		"drain": func(ctx context.Context, n string, _ model.InstanceID) error {
			_, _, err := w.Fleet.DrainNode(ctx, model.DrainNodeInput{ID: n})
			return err
		},
		"label": func(ctx context.Context, n string, _ model.InstanceID) error {
			_, _, err := w.Fleet.LabelNode(ctx, model.LabelInput{ID: n, Set: model.Map{"a": "b"}})
			return err
		},
		"remove a volume": func(ctx context.Context, n string, _ model.InstanceID) error {
			_, _, err := w.ControlPlane.Volumes.RemoveVolume(ctx, model.RemoveVolumeInput{Name: "everywhere", NodeID: &n})
			return err
		},
		"label an instance": func(ctx context.Context, _ string, i model.InstanceID) error {
			_, _, err := w.Fleet.LabelInstance(ctx, model.LabelInput{ID: string(i), Set: model.Map{"a": "b"}})
			return err
		},
		"stop": func(ctx context.Context, _ string, i model.InstanceID) error {
			_, _, err := w.Fleet.StopInstance(ctx, i)
			return err
		},
		"start": func(ctx context.Context, _ string, i model.InstanceID) error {
			_, _, err := w.Fleet.StartInstance(ctx, i)
			return err
		},
		"restart": func(ctx context.Context, _ string, i model.InstanceID) error {
			_, _, err := w.Fleet.RestartInstance(ctx, i)
			return err
		},
		"adopt": func(ctx context.Context, _ string, i model.InstanceID) error {
			if _, _, err := w.Fleet.AdoptInstance(ctx, i); model.CodeOf(err) != model.Conflict { // it is not UNKNOWN
				return err
			}
			return nil
		},
		"launch there": func(ctx context.Context, n string, _ model.InstanceID) error {
			in := fixture.Launch(model.Nano)
			in.NodeID = &n
			_, _, err := w.Fleet.LaunchInstance(ctx, in)
			return err
		},
	} {
		for _, node := range []string{"b1", string(w.b1.UID)} {
			if err := do(w.holder, node, w.out.ID); model.CodeOf(err) != model.NotFound {
				t.Errorf("%s outside: %v", name, err)
			}
		}
		if name == "label an instance" || name == "stop" || name == "restart" {
			if err := do(w.holder, "", w.waits.ID); model.CodeOf(err) != model.NotFound {
				t.Errorf("%s of what waits: %v", name, err)
			}
		}
		if err := do(w.holder, "a1", w.in.ID); err != nil && model.CodeOf(err) != model.Conflict && model.CodeOf(err) != model.NoCapacity {
			t.Errorf("%s inside: %v", name, err)
		}
	}
	for name, err := range map[string]error{
		"terminate": fixture.ErrOf3(w.Fleet.TerminateInstance(w.holder, w.out.ID)),
		"remove":    fixture.ErrOf3(w.Fleet.RemoveNode(w.holder, "b1")),
		"forget":    fixture.ErrOf3(w.Fleet.ForgetNode(w.holder, "b1")),
	} {
		if model.CodeOf(err) != model.NotFound {
			t.Errorf("%s: %v", name, err)
		}
	}
	for name, err := range map[string]error{
		"release the brake": fixture.ErrOf3(w.Heartbeats.ReleaseBrake(w.holder, "")),
		"put an image":      fixture.ErrOf3(w.Catalog.PutImage(w.holder, model.Image{Name: "x", Digest: "sha256:" + strings.Repeat("a", 64)})),
		"remove an image":   func() error { _, _, _, err := w.Catalog.RemoveImage(w.holder, "x"); return err }(),
	} {
		if model.CodeOf(err) != model.Forbidden || !strings.Contains(err.Error(), "team-a") {
			t.Errorf("%s: %v", name, err)
		}
	}
	if i := w.View().Instance(w.out.ID); i.Status != model.Provisioning || len(i.Labels) > 0 {
		t.Errorf("the instance outside is %+v", i)
	}
	if n := w.View().LiveNode("b1"); !n.Schedulable || len(n.Labels) > 0 || len(n.RemovingVolumes) > 0 {
		t.Errorf("the node outside is %+v", n)
	}
}

// Of two machines that have joined but not registered, a limited key can forget only the one whose name is in its
// scope. The other machine keeps its key.
func TestScope_Forgetting(t *testing.T) {
	t.Parallel()
	w := newScopedCluster(t, model.Operator)
	_, text := w.JoinTokenWith(t, model.CreateJoinTokenInput{Uses: new(2)})
	inside, outside := w.MustJoin(t, text, fixture.NewMachine(t), "a9"), w.MustJoin(t, text, fixture.NewMachine(t), "b9")
	_, _, err := w.Fleet.ForgetNode(w.holder, "b9") // it has joined and not registered
	fixture.WantCode(t, err, model.NotFound)
	if err := authenticate(w.Server, outside.Key); err != nil {
		t.Error(err)
	}
	if _, _, err := w.Fleet.ForgetNode(w.holder, "a9"); err != nil {
		t.Error(err)
	}
	fixture.WantCode(t, authenticate(w.Server, inside.Key), model.Unauthenticated)
}

// A key that is limited to some nodes launches instances only there, and its refusals name no other node. That key may
// queue a launch only for a named node of its scope.
func TestScope_Launching(t *testing.T) {
	t.Parallel()
	w := newScopedCluster(t, model.Operator)
	for range 4 { // b1 is as free as the others, and never chosen
		i, _, err := w.Fleet.LaunchInstance(w.holder, fixture.Launch(model.Nano))
		if err != nil || i.NodeUID == w.b1.UID {
			t.Fatalf("%+v, %v", i, err)
		}
	}
	huge := fixture.Launch(model.Nano)
	huge.NodeSelector = model.Map{"none": "has it"}
	_, _, err := w.Fleet.LaunchInstance(w.holder, huge)
	fixture.WantCode(t, err, model.NoCapacity)
	if text := fmt.Sprint(err.(*model.Error).Details); strings.Contains(text, "b1") || !strings.Contains(text, "a1") {
		t.Errorf("the refusal tells of %s", text)
	}
	huge.Queue = true
	_, _, err = w.Fleet.LaunchInstance(w.holder, huge)
	fixture.WantCode(t, err, model.Invalid) // it could be placed anywhere later
	huge.NodeID = new("a2")
	if i, _, err := w.Fleet.LaunchInstance(w.holder, huge); err != nil || i.Status != model.Pending || w.Seen(w.holder).Instance(i.ID) == nil {
		t.Errorf("waiting for a node of the scope: %+v, %v", i, err)
	}
	volume := fixture.Launch(model.Nano)
	volume.Volumes = []model.VolumeMount{{Name: "on-b1", Path: "/data"}}
	_, _, err = w.Fleet.LaunchInstance(w.holder, volume) // it would be made a second time
	fixture.WantCode(t, err, model.NoCapacity)
	if text := fmt.Sprint(err.(*model.Error).Details); strings.Contains(text, "node b1") || !strings.Contains(text, "(another)") {
		t.Errorf("the refusal tells of %s", text)
	}
	volume.Volumes[0].Name = "on-a1"
	if i, _, err := w.Fleet.LaunchInstance(w.holder, volume); err != nil || i.NodeUID != w.a1.UID {
		t.Errorf("a volume of the scope: %+v, %v", i, err)
	}
	// A requestId of a wider key's launch is that key's.
	in := fixture.Launch(model.Nano)
	in.RequestID = "r1"
	first := w.Launch(t, in)
	if second, _, err := w.Fleet.LaunchInstance(w.holder, in); err != nil || second.ID == first.ID {
		t.Errorf("%s and %s, %v", first.ID, second.ID, err)
	}
}
