package subscriptions_test

import (
	"context"
	"math"
	"testing"
	"time"

	"github.com/muster-cloud/muster/model"
	"github.com/muster-cloud/muster/registry/internal/test/fixture"
)

// subscribeAndSync returns a subscriber that has read the present state.
func subscribeAndSync(t *testing.T, s subscription) *mirror {
	t.Helper()
	scan, err := s.scan()
	fixture.NoError(t, err)
	subscriber, err := newMirror(s, scan)
	fixture.NoError(t, err)
	subscriber.read(t, math.MaxInt)
	return subscriber
}

// wantProblemsOf lets a subscriber catch up, and compares the number of open problems that it has for a subject.
func wantProblemsOf(t *testing.T, who string, subscriber *mirror, subjectID string, want int) {
	t.Helper()
	subscriber.read(t, math.MaxInt)
	got := 0
	for _, problem := range subscriber.problems {
		if problem.SubjectID == subjectID {
			got++
		}
	}
	if got != want {
		t.Errorf("%s has %d open problems of %s, want %d", who, got, subjectID, want)
	}
}

func keyForNode(ctx context.Context, node string) context.Context {
	return model.WithPrincipal(ctx, model.Principal{Role: model.Viewer, Scope: model.KeyScope{Nodes: []string{node}}})
}

func TestWatchHealth_AProblemFollowsItsServiceToAnotherNode(t *testing.T) {
	withActs(t, func(t *testing.T, a *randomActs) {
		const db = "svc-3" // external
		moveTo := func(node string) {
			fixture.NoError(t, fixture.ErrOf3(a.UpdateService(fixture.Ctx, model.UpdateServiceInput{ID: db, NodeID: &node})))
			a.Advance(5 * time.Second)
		}
		failure := model.ReportCheckInput{ServiceID: db, Check: "alive", Status: model.CheckCritical}
		fixture.NoError(t, fixture.ErrOf(a.ReportCheck(fixture.Ctx, failure)))
		moveTo("n1")
		byFilter := func(node string) *mirror {
			return subscribeAndSync(t, subscription{a.Server, fixture.Ctx, &model.HealthFilter{All: true, NodeID: &node}})
		}
		byKey := func(node string) *mirror {
			return subscribeAndSync(t, subscription{a.Server, keyForNode(t.Context(), node), &model.HealthFilter{All: true}})
		}
		filterN1, keyN1, filterN2, keyN2 := byFilter("n1"), byKey("n1"), byFilter("n2"), byKey("n2")
		unfiltered := subscribeAndSync(t, subscription{a.Server, fixture.Ctx, &model.HealthFilter{All: true}})
		wantProblemsOf(t, "before the move, the filter by n1", filterN1, db, 1)
		wantProblemsOf(t, "before the move, the key for n1", keyN1, db, 1)

		moveTo("n2")

		wantProblemsOf(t, "the filter by n1", filterN1, db, 0)
		wantProblemsOf(t, "the key for n1", keyN1, db, 0)
		wantProblemsOf(t, "the filter by n2", filterN2, db, 1)
		wantProblemsOf(t, "the key for n2", keyN2, db, 1)
		wantProblemsOf(t, "the subscriber without a filter", unfiltered, db, 1)
	})
}

// A filter by instance also selects the instance's node, and so the problems of that node.
func TestWatchHealth_TheProblemOfANodeEntersAndLeavesWithTheNode(t *testing.T) {
	withActs(t, func(t *testing.T, a *randomActs) {
		launch := fixture.Launch(model.Nano)
		launch.Name, launch.NodeID = "found", new("n3")
		n3 := a.Launch(t, launch).NodeUID
		a.Advance(2 * time.Second)
		a.Silent[n3] = true
		a.Advance(15 * time.Second)
		byName := func(name model.InstanceID) *mirror {
			return subscribeAndSync(t, subscription{a.Server, fixture.Ctx, &model.HealthFilter{All: true, InstanceID: &name}})
		}
		ofFound, ofBox := byName("found"), byName("box")
		wantProblemsOf(t, "at first, the filter by found", ofFound, string(n3), 1)
		wantProblemsOf(t, "at first, the filter by box", ofBox, string(n3), 0)

		fixture.NoError(t, a.rename()) // found becomes box
		a.Advance(time.Second)

		wantProblemsOf(t, "the filter by found", ofFound, string(n3), 0)
		wantProblemsOf(t, "the filter by box", ofBox, string(n3), 1)
	})
}

func TestWatchServices_AnExternalServiceLosesItsPrunedNode(t *testing.T) {
	withActs(t, func(t *testing.T, a *randomActs) {
		const db = "svc-3" // external
		move := model.UpdateServiceInput{ID: db, NodeID: new("n3")}
		fixture.NoError(t, fixture.ErrOf3(a.UpdateService(fixture.Ctx, move)))
		watch := subscription{a.Server, fixture.Ctx, &model.ServiceFilter{Derived: true}}
		subscriber := subscribeAndSync(t, watch)
		onNode := subscriber.lines[db]

		a.Silent[a.Node("n3").UID] = true
		for range 240 { // the node is pruned, and later deleted
			a.passSecond()
			subscriber.read(t, math.MaxInt)
			listed, err := watch.list()
			fixture.NoError(t, err)
			if subscriber.lines[db] != listed[db] {
				t.Fatalf("the subscriber has %q, but the query %q", subscriber.lines[db], listed[db])
			}
		}
		if subscriber.lines[db] == onNode {
			t.Errorf("the service is still %q", onNode)
		}
	})
}
