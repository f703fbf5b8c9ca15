package nodesync_test

import (
	"testing"
	"testing/synctest"
	"time"

	"github.com/muster-cloud/muster/model"
	"github.com/muster-cloud/muster/server/core/fixture"
)

// A node fetches its assignments, the instances that it is to run, and each answer has a tag. With the tag of the last
// answer that it has received, a node gets only the instances that have changed since. With any other tag, it gets all
// of them, and the answer is marked as Complete.
func TestAssignmentChanges_AreRelativeToTheLastReceivedAnswer(t *testing.T) {
	t.Parallel()
	synctest.Test(t, func(t *testing.T) {
		const nodeMemoryMB, instances = 4096, 3
		cluster := fixture.NewCluster(t, nodeMemoryMB)
		for range instances {
			cluster.Launch(t, fixture.Launch(model.Nano))
		}
		cluster.Advance(30 * time.Second) // until they run

		node := &fakeNode{Node: cluster.Machines[0], server: cluster.Server} // the only node

		const noTag = ""
		first := fetchChangesSince(t, node, noTag)
		wantAnswer(t, first, answer{Complete: true, Instances: instances})

		second := fetchChangesSince(t, node, first.Tag)
		wantAnswer(t, second, answer{Complete: false, Instances: 0})

		cluster.Launch(t, fixture.Launch(model.Nano))
		lost := fetchChangesSince(t, node, second.Tag)
		wantAnswer(t, lost, answer{Complete: false, Instances: 1})

		// That answer has not arrived, so the node asks with the same tag again.
		repeated := fetchChangesSince(t, node, second.Tag)
		wantAnswer(t, repeated, answer{Complete: false, Instances: 1})

		withOutdatedTag := fetchChangesSince(t, node, first.Tag)
		wantAnswer(t, withOutdatedTag, answer{Complete: true, Instances: instances + 1})
	})
}

func fetchChangesSince(t *testing.T, node *fakeNode, tag string) *model.AssignmentChanges {
	t.Helper()
	changes, err := node.server.NodeSync.AssignmentChanges(fixture.Ctx, node.UID, node.Incarnation, tag)
	fixture.NoError(t, err)
	return changes
}

// answer summarizes an AssignmentChanges.
type answer struct {
	Complete  bool
	Instances int
}

func wantAnswer(t *testing.T, changes *model.AssignmentChanges, want answer) {
	t.Helper()
	got := answer{Complete: changes.Complete, Instances: len(changes.Assignments.Instances)}
	fixture.Equal(t, "answer", want, got)
}
