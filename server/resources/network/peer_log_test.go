package network_test

import (
	"fmt"
	"math/rand/v2"
	"reflect"
	"testing"

	"github.com/muster-cloud/muster/model"
	"github.com/muster-cloud/muster/server/registry/test/fixture"
)

// TestPeerChanges_AddUp has agents follow the peers by differences while nodes join, move, leave and return.
func TestPeerChanges_AddUp(t *testing.T) {
	t.Parallel()
	for seed := range uint64(5) {
		dice := rand.New(rand.NewPCG(seed, 0))
		w := fixture.Open(t, fixture.Setup{})
		known := map[string]*model.Peers{} // of each agent
		nodes := map[string]*model.Node{}
		whole, parts := 0, 0
		for step := range 150 {
			id := fmt.Sprintf("n%d", dice.IntN(12))
			switch n := nodes[id]; {
			case n == nil:
				nodes[id] = w.Join(t, id, 2, 1024)
				delete(known, id)
			case dice.IntN(4) == 0:
				if _, _, err := w.Fleet.RemoveNode(fixture.Ctx, id); err != nil {
					t.Fatal(err)
				}
				if _, _, err := w.Fleet.ForgetNode(fixture.Ctx, string(n.UID)); err != nil {
					t.Fatal(err)
				}
				delete(nodes, id)
			default:
				in := fixture.NodeInput(id, 2, 1024)
				in.UID, in.Incarnation, in.Addr = &n.UID, n.Incarnation+1, fmt.Sprintf("192.0.2.%d", step)
				out, err := w.NodeSync.RegisterNode(fixture.Ctx, in)
				if err != nil {
					t.Fatal(err)
				}
				nodes[id] = out.Node
			}
			for id, n := range nodes {
				if dice.IntN(3) > 0 {
					continue // this agent has missed the change
				}
				all, err := w.Network.Peers(fixture.Ctx, n.UID, n.Incarnation)
				if err != nil {
					t.Fatal(err)
				}
				if known[id] == nil {
					known[id] = all
				}
				changes, err := w.Network.PeerChanges(fixture.Ctx, n.UID, n.Incarnation, known[id].Tag)
				if err != nil {
					t.Fatal(err)
				}
				if changes.Complete {
					whole++
				} else if len(changes.Nodes)+len(changes.Gone) > 0 {
					parts++
				}
				if known[id] = known[id].After(changes); !reflect.DeepEqual(known[id], all) {
					t.Fatalf("seed %d, step %d: %s knows %+v, want %+v", seed, step, id, known[id], all)
				}
			}
		}
		if whole > 0 || parts < 50 {
			t.Errorf("%d complete answers and %d with changes", whole, parts)
		}
		w.Stop()
	}
}

// A node that asks for the changes since an empty or unknown tag gets the complete list of its peers.
func TestPeerChanges_OfAnUnknownTagAreAllPeers(t *testing.T) {
	t.Parallel()
	w := fixture.Open(t, fixture.Setup{})
	n := w.Join(t, "a", 2, 1024)
	w.Join(t, "b", 2, 1024)
	for _, since := range []string{"", "0123456789abcdef"} {
		changes, err := w.Network.PeerChanges(fixture.Ctx, n.UID, n.Incarnation, since)
		if err != nil || !changes.Complete || len(changes.Nodes) != 1 || changes.Nodes[0].ID != "b" {
			t.Errorf("since %q: %+v, %v", since, changes, err)
		}
	}
}
