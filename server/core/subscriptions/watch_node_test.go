package subscriptions_test

import (
	"context"
	"testing"
	"time"

	"github.com/muster-cloud/muster/model"
	"github.com/muster-cloud/muster/server/base/watch"
	"github.com/muster-cloud/muster/server/core/fixture"
)

// A filter by a node's name follows that name to the next machine that registers with it. The subscriber drops the
// instances of the old node, and gets those of the new one.
func TestWatch_FollowsANewNodeOfTheSameName(t *testing.T) {
	t.Parallel()
	server := fixture.Open(t, fixture.Setup{})
	joinNode(t, server, "n1")
	ctx, cancel := context.WithTimeout(fixture.Ctx, time.Minute)
	defer cancel()
	instanceEvents, err := server.Subscriptions.WatchInstances(ctx, &model.InstanceFilter{NodeID: new("n1")}, watch.Request{})
	fixture.NoError(t, err)
	healthFilter := &model.HealthFilter{NodeID: new("n1"), Kinds: []model.ChangeKind{model.KindInstance}}
	healthEvents, err := server.Subscriptions.WatchHealth(ctx, healthFilter, watch.Request{})
	fixture.NoError(t, err)
	wantInBothSubscriptions := func(want statusChange) {
		t.Helper()
		wantNextChanges(t, instanceEvents, want)
		wantNextChanges(t, healthEvents, want)
	}

	// An instance is launched on the only node. The node never reports, so the instance stays PROVISIONING.
	server.Launch(t, fixture.Launch(model.Nano))
	wantInBothSubscriptions(statusChange{Kind: model.KindInstance, To: "PROVISIONING"})

	_, _, err = server.Fleet.RemoveNode(ctx, "n1", model.WarnNodeInUse)
	fixture.NoError(t, err)
	wantInBothSubscriptions(statusChange{Kind: model.KindInstance, From: "PROVISIONING", To: "LOST"})

	// Another machine takes the name. The old instance is unchanged, but Left tells the subscriber to drop it.
	joinNode(t, server, "n1")
	wantInBothSubscriptions(statusChange{Kind: model.KindInstance, From: "LOST", To: "LOST", Left: true})

	// This instance is on the new n1.
	server.Launch(t, fixture.Launch(model.Nano))
	wantInBothSubscriptions(statusChange{Kind: model.KindInstance, To: "PROVISIONING"})
}
