package network_test

import (
	"testing"

	"github.com/google/go-cmp/cmp"

	"github.com/muster-cloud/muster/model"
	"github.com/muster-cloud/muster/server/registry/test/fixture"
)

// peersTag is what the answer to a node's beat says.
func peersTag(w *fixture.Server, t *testing.T, n *model.Node) string {
	t.Helper()
	beat, err := w.Heartbeats.Heartbeat(t.Context(), model.HeartbeatInput{UID: n.UID, Incarnation: n.Incarnation})
	if err != nil {
		t.Fatal(err)
	}
	return beat.Peers
}

// The peers' tag changes when a node joins, leaves or changes its address, but not with a launch, a cordon or a
// restart.
func TestPeers_TagMovesWithThePeersOnly(t *testing.T) {
	t.Parallel()
	dir := t.TempDir()
	w := fixture.Open(t, fixture.Setup{Dir: dir})
	a := w.Join(t, "a", 4, 4096)
	alone := peersTag(w, t, a)
	b := w.Join(t, "b", 4, 4096)
	both := peersTag(w, t, a)
	if both == alone || both != peersTag(w, t, b) {
		t.Errorf("the tag is %s with one node, %s with two, and %s as b is told", alone, both, peersTag(w, t, b))
	}
	i := w.Launch(t, model.LaunchInstanceInput{Type: model.Nano, Image: "minimal"})
	w.Report(t, b, 1, map[model.InstanceID]model.InstanceStatus{})
	if _, _, err := w.Fleet.CordonNode(t.Context(), "b", "to be left alone"); err != nil {
		t.Fatal(err)
	}
	if now := peersTag(w, t, a); now != both {
		t.Errorf("the tag went from %s to %s with a launch of %s and a cordon", both, now, i.ID)
	}

	w.Stop()
	w = fixture.Open(t, fixture.Setup{Dir: dir})
	if now := peersTag(w, t, a); now != both {
		t.Errorf("the tag went from %s to %s with a restart", both, now)
	}
	got, err := w.Network.Peers(t.Context(), a.UID, a.Incarnation)
	want := &model.Peers{Tag: both, Network: "10.213.0.0/16", Subnet: a.Subnet, Nodes: []*model.Peer{{ID: "b", Addr: b.Addr, Subnet: b.Subnet}}}
	if diff := cmp.Diff(want, got); diff != "" || err != nil {
		t.Error(diff, err)
	}

	moved := model.RegisterNodeInput{ID: "b", UID: &b.UID, Addr: "192.0.2.99", Port: b.Port, Role: b.Role, CPUCount: 4, MemoryMB: 4096, Incarnation: b.Incarnation + 1}
	if _, err := w.NodeSync.RegisterNode(t.Context(), moved); err != nil {
		t.Fatal(err)
	}
	if now := peersTag(w, t, a); now == both {
		t.Error("the tag did not move with b's address")
	}
	if _, _, err := w.Fleet.RemoveNode(t.Context(), "b"); err != nil {
		t.Fatal(err)
	}
	if now := peersTag(w, t, a); now != alone {
		t.Errorf("without b the tag is %s, before b it was %s", now, alone)
	}
	if got, err := w.Network.Peers(t.Context(), a.UID, a.Incarnation); err != nil || len(got.Nodes) != 0 {
		t.Errorf("without b the peers are %+v, %v", got, err)
	}
}

// Peers refuses an unknown node, and an earlier or later incarnation of a known one.
func TestPeers_RefusesOtherAgents(t *testing.T) {
	t.Parallel()
	w := fixture.Open(t, fixture.Setup{})
	a := w.Join(t, "a", 4, 4096)
	for name, c := range map[string]struct {
		uid         model.NodeUID
		incarnation int64
		want        model.Code
	}{
		"a stranger":     {"n-none", 1, model.UnknownNode},
		"a later start":  {a.UID, a.Incarnation + 1, model.UnknownNode},
		"an older start": {a.UID, a.Incarnation - 1, model.Superseded},
	} {
		if _, err := w.Network.Peers(t.Context(), c.uid, c.incarnation); model.CodeOf(err) != c.want {
			t.Errorf("%s: %v, want %s", name, err, c.want)
		}
	}
}
