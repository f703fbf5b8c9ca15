package fleet_test

import (
	"testing"
	"testing/synctest"
	"time"

	"github.com/muster-cloud/muster/model"
	"github.com/muster-cloud/muster/server/base/liveness"
	"github.com/muster-cloud/muster/server/base/state"
	"github.com/muster-cloud/muster/server/core"
	"github.com/muster-cloud/muster/server/core/fixture"
)

// Only a dead node may be forgotten. A server that has just started can't tell whether a silent node is dead. It
// refuses to forget the node until a living one would have sent a heartbeat, which takes at most 20 s.
func TestForgetNode_WaitsForHeartbeatsAfterAServerRestart(t *testing.T) {
	t.Parallel()
	synctest.Test(t, func(t *testing.T) {
		const serverDowntime = 55 * time.Second
		setup := fixture.Setup{Dir: t.TempDir()}
		server := fixture.Open(t, setup)
		joinNode(t, server, nodeSpec{ID: "dead"})
		living := joinNode(t, server, nodeSpec{ID: "living"})
		server.Stop()
		time.Sleep(serverDowntime)
		server = fixture.Open(t, setup)

		// 5 of the 20 s have passed.
		time.Sleep(5 * time.Second)
		_, _, err := server.Fleet.ForgetNode(fixture.Ctx, "dead")
		fixture.WantCode(t, err, model.Conflict)
		fixture.WantText(t, err,
			"has sent no heartbeat since the server started: its agent may need 15s more; try again then")

		// All 20 s have passed, and only one node has sent a heartbeat.
		time.Sleep(15 * time.Second)
		server.Beat(t, living.Node)

		forgotten, _, err := server.Fleet.ForgetNode(fixture.Ctx, "dead")
		fixture.NoError(t, err)
		fixture.Equal(t, "the dead node is forgotten", true, forgotten.Forgotten)

		_, _, err = server.Fleet.ForgetNode(fixture.Ctx, "living")
		fixture.WantCode(t, err, model.Conflict)
		fixture.WantText(t, err, "living still sends heartbeats")
	})
}

// A node whose agent has just stopped still serves its sites and has its data. So to forget it needs the same consent
// as to remove it. A pruned node needs none, and whoever tries to remove one is told to forget it.
func TestForgetNode_NeedsConsentUntilTheNodeIsPruned(t *testing.T) {
	t.Parallel()
	synctest.Test(t, func(t *testing.T) {
		const pruneAfter = 2 * time.Minute
		server := fixture.Open(t, fixture.Setup{Opts: core.Options{Liveness: liveness.Options{PruneAfter: pruneAfter}}})
		for _, id := range []string{"silent", "pruned"} {
			node := server.Join(t, id, 4, 4096)
			launch := fixture.Launch(model.Nano)
			launch.NodeID = &id
			server.Report(t, node, 1, map[model.InstanceID]model.InstanceStatus{server.Launch(t, launch).ID: model.Running})
		}
		server.JoinWith(t, "with-data", 512, []string{"rows"})
		// Most nodes stay alive, because the server prunes nothing while it may be cut off itself.
		living := []*model.Node{server.Join(t, "a", 1, 512), server.Join(t, "b", 1, 512), server.Join(t, "c", 1, 512)}
		living = append(living, server.Join(t, "d", 1, 512))
		advance := func(span time.Duration) {
			for range span / (5 * time.Second) {
				time.Sleep(5 * time.Second)
				for _, node := range living {
					server.Beat(t, node)
				}
			}
		}
		advance(time.Minute)

		_, _, err := server.Fleet.ForgetNode(fixture.Ctx, "silent")
		if risks := model.RisksOf(err); len(risks) != 1 || risks[0].Code != model.WarnNodeInUse {
			t.Errorf("without consent: %v, want the risk NODE_IN_USE", err)
		}
		_, _, err = server.Fleet.ForgetNode(fixture.Ctx, "silent", model.WarnNodeInUse)
		fixture.NoError(t, err)

		advance(pruneAfter)
		_, _, err = server.Fleet.RemoveNode(fixture.Ctx, "pruned")
		fixture.WantText(t, err, "run muster node forget pruned")
		_, _, err = server.Fleet.ForgetNode(fixture.Ctx, "pruned")
		fixture.NoError(t, err)

		// A pruned node may return with its volumes, even if nothing uses them.
		_, _, err = server.Fleet.ForgetNode(fixture.Ctx, "with-data")
		fixture.WantText(t, err, "the data in its volumes (rows)")
		_, _, err = server.Fleet.ForgetNode(fixture.Ctx, "with-data", "NODE_IN_USE:with-data")
		fixture.NoError(t, err)
	})
}

func TestNodes_ListsRemovedNodesOnRequestUntilTheyAreForgotten(t *testing.T) {
	t.Parallel()
	fixture.WithCluster(t, []int{4096, 4096}, func(t *testing.T, f *fixture.Cluster) {
		count := func(status ...model.NodeStatus) int {
			page, err := f.Fleet.Nodes(state.Everything, &model.NodeFilter{Status: status}, model.PageInput{})
			fixture.NoError(t, err)
			return len(page.Edges)
		}

		fixture.NoError(t, fixture.ErrOf3(f.Fleet.RemoveNode(fixture.Ctx, "n2")))

		fixture.Equal(t, "listed nodes", 1, count())
		fixture.Equal(t, "removed nodes", 1, count(model.Removed))
		fixture.NoError(t, fixture.ErrOf3(f.Fleet.ForgetNode(fixture.Ctx, "n2")))
		fixture.Equal(t, "removed nodes after forgetting", 0, count(model.Removed))
	})
}
