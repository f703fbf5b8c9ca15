package fleet_test

import (
	"testing"

	"github.com/muster-cloud/muster/model"
	"github.com/muster-cloud/muster/server/base/state"
	"github.com/muster-cloud/muster/server/core/fixture"
)

// A removed node will never report again. Its instances are LOST, and a termination, whether in progress or new,
// completes without a confirmation from the node.
func TestRemoveNode_LosesItsInstances(t *testing.T) {
	t.Parallel()
	server := fixture.Open(t, fixture.Setup{})
	joinNode(t, server, nodeSpec{ID: "n1"})
	stillToRun := server.Launch(t, fixture.Launch(model.Nano))
	terminating := server.Launch(t, fixture.Launch(model.Nano))
	_, _, err := server.Fleet.TerminateInstance(fixture.Ctx, terminating.ID)
	fixture.NoError(t, err)

	removed, _, err := server.Fleet.RemoveNode(fixture.As("alice"), "n1", model.WarnNodeInUse)

	fixture.NoError(t, err)
	fixture.Equal(t, "status of the node", model.Removed, removed.Status)
	fixture.Equal(t, "reason", "removed by alice", removed.StatusReason)
	fixture.Equal(t, "the node that a query finds", nil, server.View().LiveNode("n1"))
	fixture.WantStatus(t, server, stillToRun.ID, model.Lost)
	fixture.WantStatus(t, server, terminating.ID, model.Terminated)

	terminated, _, err := server.Fleet.TerminateInstance(fixture.Ctx, stillToRun.ID)
	fixture.NoError(t, err)
	fixture.Equal(t, "status of the lost instance after its termination", model.Terminated, terminated.Status)
}

// The agent of a removed node can't come back. A new machine can take the name, with another uid and subnet.
func TestRemoveNode_RefusesItsAgentAndFreesItsName(t *testing.T) {
	t.Parallel()
	server := fixture.Open(t, fixture.Setup{})
	removed := joinNode(t, server, nodeSpec{ID: "n1"})
	server.Launch(t, fixture.Launch(model.Nano)) // may still run at an address in the subnet of the removed node

	_, _, err := server.Fleet.RemoveNode(fixture.Ctx, "n1", model.WarnNodeInUse)
	fixture.NoError(t, err)

	_, err = server.Heartbeats.Heartbeat(fixture.Ctx, model.HeartbeatInput{UID: removed.UID, Incarnation: removed.Incarnation})
	fixture.WantCode(t, err, model.UnknownNode)

	withOldUID := firstRegistration(nodeSpec{ID: "n1"})
	withOldUID.UID = &removed.UID
	_, err = server.NodeSync.RegisterNode(fixture.Ctx, withOldUID)
	fixture.WantCode(t, err, model.Forbidden)

	successor := joinNode(t, server, nodeSpec{ID: "n1"})
	if successor.UID == removed.UID || successor.Subnet == removed.Subnet {
		t.Errorf("new node = %+v, want another uid and subnet than %+v", successor.Node, removed.Node)
	}
}

// Removing a node that does not exist is an error, so that a misspelled name is noticed.
func TestRemoveNode_RefusesAnUnknownName(t *testing.T) {
	t.Parallel()
	server := fixture.Open(t, fixture.Setup{})
	joinNode(t, server, nodeSpec{ID: "n1"})

	_, _, err := server.Fleet.RemoveNode(fixture.Ctx, "nosuch")

	fixture.WantCode(t, err, model.NotFound)
}

// The change log has a node under its uid. The name still finds those changes after the node was removed.
func TestChanges_FindsARemovedNodeByItsName(t *testing.T) {
	t.Parallel()
	server := fixture.Open(t, fixture.Setup{})
	node := joinNode(t, server, nodeSpec{ID: "n1"})
	_, _, err := server.Fleet.RemoveNode(fixture.Ctx, "n1")
	fixture.NoError(t, err)

	changes := changesOf(t, server, "n1")

	if len(changes) != 2 {
		t.Fatalf("changes = %+v, want the registration and the removal", changes)
	}
	fixture.Equal(t, "object of the removal", string(node.UID), changes[1].ObjectID)
}

// Nodes are listed in the order of their names, and each page has the total count. A page has a limited size, and
// continues only from a cursor that the server has made.
func TestNodes_AreListedByNameInPages(t *testing.T) {
	t.Parallel()
	server := fixture.Open(t, fixture.Setup{})
	names := []string{"c", "a", "e", "b", "d"}
	for _, name := range names {
		joinNode(t, server, nodeSpec{ID: name})
	}

	var listed []model.NodeID
	request := model.PageInput{First: new(2)}
	for {
		page, err := server.Insight.Nodes(state.Everything, nil, request)
		fixture.NoError(t, err)
		fixture.Equal(t, "total count", len(names), page.TotalCount())
		for _, edge := range page.Edges {
			listed = append(listed, edge.Node.ID)
		}
		if !page.PageInfo.HasNextPage {
			break
		}
		request.After = page.PageInfo.EndCursor
	}

	fixture.Equal(t, "nodes of all pages", []model.NodeID{"a", "b", "c", "d", "e"}, listed)

	// Too large a page is refused, and so is a cursor that the server has not made.
	_, err := server.Insight.Nodes(state.Everything, nil, model.PageInput{First: new(1_000_000)})
	fixture.WantCode(t, err, model.Invalid)
	_, err = server.Insight.Nodes(state.Everything, nil, model.PageInput{After: new("???")})
	fixture.WantCode(t, err, model.Invalid)
}
