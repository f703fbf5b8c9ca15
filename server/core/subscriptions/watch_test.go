package subscriptions_test

import (
	"context"
	"testing"

	"github.com/muster-cloud/muster/model"
	"github.com/muster-cloud/muster/server/base/watch"
	"github.com/muster-cloud/muster/server/core/fixture"
	"github.com/muster-cloud/muster/server/core/fixture/watchtest"
)

// statusChange describes an event by the status of its object before and after the change.
type statusChange struct {
	Kind     model.ChangeKind
	From, To string // From is empty for a new object
	Left     bool   // the subscriber must drop the object
}

// wantNextChanges receives as many events of changes as it expects, and compares them.
func wantNextChanges(t *testing.T, events <-chan *model.Event, want ...statusChange) {
	t.Helper()
	var got []statusChange
	for event := range events {
		if event.Type == model.EventChange {
			got = append(got, statusChange{Kind: event.Kind, From: event.PreviousStatus, To: event.Status, Left: event.Left})
		}
		if len(got) == len(want) {
			break
		}
	}
	fixture.Equal(t, "changes", want, got)
}

func joinNode(t *testing.T, server *fixture.Server, name string) *model.Node {
	t.Helper()
	const cpus, memoryMB = 4, 4096
	return server.Join(t, name, cpus, memoryMB)
}

// reportOnlyInstanceRunning sends a node's first report, which lists one running instance and no others.
func reportOnlyInstanceRunning(t *testing.T, server *fixture.Server, node *model.Node, id model.InstanceID) {
	t.Helper()
	const firstSequence = 1
	server.Report(t, node, firstSequence, map[model.InstanceID]model.InstanceStatus{id: model.Running})
}

// A subscriber gets the changes that match its filter, and an event with left when an object stops matching. In each
// case an instance is launched and starts, and then its node is cordoned and removed.
func TestWatch_SendsTheChangesThatMatchItsFilter(t *testing.T) {
	t.Parallel()
	var (
		launched = statusChange{Kind: model.KindInstance, To: "PROVISIONING"}
		started  = statusChange{Kind: model.KindInstance, From: "PROVISIONING", To: "RUNNING"}
		// A cordon makes a node unschedulable, but leaves its status.
		nodeCordoned = statusChange{Kind: model.KindNode, From: "HEALTHY", To: "HEALTHY"}
		nodeRemoved  = statusChange{Kind: model.KindNode, From: "HEALTHY", To: "REMOVED", Left: true}
		lost         = statusChange{Kind: model.KindInstance, From: "RUNNING", To: "LOST"} // with its node
	)
	for _, test := range []struct {
		name   string
		filter any // its type selects the subscription
		want   []statusChange
	}{
		{
			name:   "instances that are being provisioned",
			filter: &model.InstanceFilter{Status: []model.InstanceStatus{model.Provisioning}},
			want:   []statusChange{launched, {Kind: model.KindInstance, From: "PROVISIONING", To: "RUNNING", Left: true}},
		},
		{
			name:   "instances of a node",
			filter: &model.InstanceFilter{NodeID: new("n1")},
			want:   []statusChange{launched, started, lost},
		},
		{
			name:   "schedulable nodes",
			filter: &model.NodeFilter{Schedulable: new(true)},
			// The cordon ends the match, so the removal causes no event.
			want: []statusChange{{Kind: model.KindNode, From: "HEALTHY", To: "HEALTHY", Left: true}},
		},
		{
			name:   "all nodes",
			filter: (*model.NodeFilter)(nil),
			want:   []statusChange{nodeCordoned, nodeRemoved},
		},
		{
			name:   "health of a node, with its instances",
			filter: &model.HealthFilter{NodeID: new("n1")},
			want:   []statusChange{launched, started, nodeCordoned, nodeRemoved, lost},
		},
		{
			name:   "health of nodes only",
			filter: &model.HealthFilter{Kinds: []model.ChangeKind{model.KindNode}},
			want:   []statusChange{nodeCordoned, nodeRemoved},
		},
	} {
		t.Run(test.name, func(t *testing.T) {
			server := fixture.Open(t, fixture.Setup{})
			node := joinNode(t, server, "n1")
			events := watchChangesFromNow(t, server, test.filter)

			instance := server.Launch(t, fixture.Launch(model.Nano))
			reportOnlyInstanceRunning(t, server, node, instance.ID)
			_, _, err := server.Fleet.CordonNode(fixture.Ctx, "n1", "")
			fixture.NoError(t, err)
			_, _, err = server.Fleet.RemoveNode(fixture.Ctx, "n1", model.WarnNodeInUse)
			fixture.NoError(t, err)

			wantNextChanges(t, events, test.want...)
		})
	}
}

// A subscriber to the health of an instance also gets the changes of its node, but not those of the node's other
// instances.
func TestWatchHealth_OfAnInstanceIncludesItsNode(t *testing.T) {
	t.Parallel()
	server := fixture.Open(t, fixture.Setup{})
	node := joinNode(t, server, "n1")
	watched := server.Launch(t, fixture.Launch(model.Nano))
	events := watchChangesFromNow(t, server, &model.HealthFilter{InstanceID: &watched.ID})

	other := server.Launch(t, fixture.Launch(model.Nano))
	// The node's report has two effects. The other instance starts, which must cause no event. And the watched instance
	// fails, because the report lacks it.
	reportOnlyInstanceRunning(t, server, node, other.ID)
	_, _, err := server.Fleet.CordonNode(fixture.Ctx, "n1", "")
	fixture.NoError(t, err)
	_, _, err = server.Fleet.RemoveNode(fixture.Ctx, "n1", model.WarnNodeInUse)
	fixture.NoError(t, err)

	wantNextChanges(t, events,
		statusChange{Kind: model.KindInstance, From: "PROVISIONING", To: "FAILED"},
		statusChange{Kind: model.KindNode, From: "HEALTHY", To: "HEALTHY"}, // cordoned
		statusChange{Kind: model.KindNode, From: "HEALTHY", To: "REMOVED", Left: true},
		statusChange{Kind: model.KindInstance, From: "FAILED", To: "LOST"}) // with its node
}

// watchChangesFromNow subscribes without the present state, and checks that the first event is SYNCED.
func watchChangesFromNow(t *testing.T, server *fixture.Server, filter any) <-chan *model.Event {
	t.Helper()
	ctx, cancel := context.WithCancel(fixture.Ctx)
	t.Cleanup(cancel)
	events, err := watchtest.Subscription{Server: server, Filter: filter}.Open(ctx)
	fixture.NoError(t, err)
	fixture.Equal(t, "first event", model.EventSynced, (<-events).Type)
	return events
}

// With Initial, a subscriber first gets each present object. SYNCED follows, with the cursor of that state.
func TestWatch_PresentStateFirst(t *testing.T) {
	t.Parallel()
	server := fixture.Open(t, fixture.Setup{})
	joinNode(t, server, "n1")
	server.Launch(t, fixture.Launch(model.Nano))
	ctx, cancel := context.WithCancel(fixture.Ctx)
	defer cancel()

	events, err := server.Subscriptions.WatchHealth(ctx, nil, watch.Request{Initial: true}) // nil: no filter
	fixture.NoError(t, err)

	for _, wantKind := range []model.ChangeKind{model.KindNode, model.KindInstance} {
		event := <-events
		fixture.Equal(t, "type", model.EventPresent, event.Type)
		fixture.Equal(t, "kind", wantKind, event.Kind)
	}
	// SYNCED is about no object. Its cursor is the head: the position of the newest change.
	last := <-events
	fixture.Equal(t, "type", model.EventSynced, last.Type)
	fixture.Equal(t, "kind", "", last.Kind)
	if head := server.View().Head(); last.Resume == nil || last.Resume.Position != head {
		t.Errorf("SYNCED resumes from %v, want %v", last.Resume, head)
	}
}

// A filter that names an unknown node is refused, so that a typing error does not look like a quiet node.
func TestWatch_RefusesAFilterByAnUnknownNode(t *testing.T) {
	t.Parallel()
	server := fixture.Open(t, fixture.Setup{})
	joinNode(t, server, "n1")

	_, err := server.Subscriptions.WatchInstances(fixture.Ctx, &model.InstanceFilter{NodeID: new("unknown")}, watch.Request{})

	fixture.WantCode(t, err, model.NotFound)
}
