package heartbeats_test

import (
	"context"
	"errors"
	"net/netip"
	"strings"
	"testing"
	"testing/synctest"
	"time"

	"github.com/muster-cloud/muster/model"
	"github.com/muster-cloud/muster/server/base/state"
	"github.com/muster-cloud/muster/server/core"
	"github.com/muster-cloud/muster/server/core/fixture"
)

// If a removed and forgotten machine joins again, it must remove only the instance that an operator has terminated. Its
// other instance becomes UNKNOWN, keeps its address, and can be adopted.
func TestForget_AMachineThatReturnsKeepsWhatItRuns(t *testing.T) {
	t.Parallel()
	w := fixture.Open(t, fixture.Setup{})
	_, text := w.JoinTokenWith(t, model.CreateJoinTokenInput{Uses: new(2)})
	before := w.MustJoin(t, text, fixture.NewMachine(t), "n1")
	if _, err := w.RegisterJoined(t, before, nodeInput("n1")); err != nil {
		t.Fatal(err)
	}
	kept, ended := w.Launch(t, fixture.Launch(model.Nano)), w.Launch(t, fixture.Launch(model.Nano))
	if _, _, err := w.Fleet.TerminateInstance(fixture.Ctx, ended.ID); err != nil {
		t.Fatal(err)
	}
	if _, _, err := w.Fleet.RemoveNode(fixture.Ctx, "n1", model.WarnNodeInUse); err != nil {
		t.Fatal(err)
	}
	if _, _, err := w.Fleet.ForgetNode(fixture.Ctx, "n1"); err != nil {
		t.Fatal(err)
	}
	fixture.WantStatus(t, w, kept.ID, model.Terminated)

	after := w.MustJoin(t, text, fixture.NewMachine(t), "n1")
	in := nodeInput("n1")
	in.Epoch = w.Insight.ServerInfo().Epoch
	for _, i := range []*model.Instance{kept, ended} {
		in.Instances = append(in.Instances, model.InstanceReportInput{Machine: i.Machine, Epoch: in.Epoch, ID: i.ID, Generation: 1, Status: model.Running, Addr: i.Addr})
	}
	out, err := w.RegisterJoined(t, after, in)
	if err != nil || after.NodeUID == before.NodeUID {
		t.Fatal(out, err)
	}
	if len(out.Remove) != 1 || out.Remove[0] != ended.Machine {
		t.Errorf("it is to remove %v, want only what somebody terminated: %s", out.Remove, ended.Machine)
	}
	if found := fixture.WantStatus(t, w, "i-3", model.Unknown); found.Machine != kept.Machine {
		t.Errorf("found %+v", found)
	}
	if adopted, _, err := w.Fleet.AdoptInstance(fixture.Ctx, "i-3"); err != nil || adopted.Status != model.Running || adopted.Machine != kept.Machine {
		t.Errorf("adopted %+v, %v", adopted, err)
	}
	// The node has its network again, so others reach the instance at its address.
	if subnet := netip.MustParsePrefix(out.Node.Subnet); !subnet.Contains(netip.MustParseAddr(kept.Addr)) {
		t.Errorf("%s is outside of the network %s", kept.Addr, subnet)
	}
	next := w.Launch(t, fixture.Launch(model.Nano))
	if next.Addr == kept.Addr || next.Addr == ended.Addr {
		t.Errorf("a new instance has the address %s, which the node still uses", next.Addr)
	}
}

// nodeWithInstanceAt returns the registration of a node that runs an instance of a lost server.
func nodeWithInstanceAt(id, addr string) model.RegisterNodeInput {
	in := nodeInput(id)
	in.Instances = []model.InstanceReportInput{{
		Machine: "old-" + id, Epoch: "lost", ID: "i-1", Generation: 1, Status: model.Running, Addr: addr,
	}}
	return in
}

// A new node that already runs an instance gets the subnet of that instance's address. It gets the next free subnet if
// that one is taken, reserved or outside the cluster's network.
func TestRegisterNode_GetsTheNetworkOfItsInstances(t *testing.T) {
	t.Parallel()
	w := fixture.Open(t, fixture.Setup{})
	wantSubnet := func(in model.RegisterNodeInput, subnet string) *model.Node {
		t.Helper()
		out, err := w.NodeSync.RegisterNode(fixture.Ctx, in)
		if err != nil || out.Node.Subnet != subnet {
			t.Fatalf("%s got %+v, %v, want the network %s", in.ID, out, err, subnet)
		}
		return out.Node
	}
	wantSubnet(nodeWithInstanceAt("b", "10.213.1.2"), "10.213.1.0/24")
	wantSubnet(nodeWithInstanceAt("a", "10.213.0.2"), "10.213.0.0/24")
	wantSubnet(nodeWithInstanceAt("c", "10.213.1.3"), "10.213.2.0/24") // b has it
	wantSubnet(nodeWithInstanceAt("d", "10.99.7.2"), "10.213.3.0/24")  // not a network of this cluster
	e := wantSubnet(nodeWithInstanceAt("e", "10.213.9.2"), "10.213.9.0/24")
	if _, _, err := w.Fleet.RemoveNode(fixture.Ctx, "e", model.WarnNodeInUse); err != nil {
		t.Fatal(err)
	}
	if _, _, err := w.Fleet.ForgetNode(fixture.Ctx, "e"); err != nil {
		t.Fatal(err)
	}
	wantSubnet(nodeWithInstanceAt("f", "10.213.9.3"), "10.213.4.0/24") // reserved for the machine that was forgotten
	wantSubnet(nodeWithInstanceAt("e", "10.213.9.2"), "10.213.9.0/24")
	back := nodeWithInstanceAt("g", "10.213.9.2")
	back.UID, back.Incarnation = &e.UID, 2
	wantSubnet(back, "10.213.5.0/24") // the forgotten record returns after its network was given away
}

// If an adopted instance has an address in the subnet of another node, a condition and its service's entry both advise
// a restart. The restart gives the instance an address of its own node, and ends both.
func TestNodeConditions_AnAddressOfAnotherNodesNetwork(t *testing.T) {
	t.Parallel()
	fixture.InVirtualTime(t, func(t *testing.T, w *fixture.Server, _ *fixture.CountingStore) {
		joinNode(t, w, "b")
		out, err := w.NodeSync.RegisterNode(fixture.Ctx, nodeWithInstanceAt("a", "10.213.0.2"))
		if err != nil {
			t.Fatal(err)
		}
		if _, _, err := w.Fleet.AdoptInstance(fixture.Ctx, "i-1"); err != nil {
			t.Fatal(err)
		}
		w.Beat(t, out.Node)
		time.Sleep(2 * time.Second)
		const fix = "muster instance restart i-1"
		if c := condition(w, model.AddressUnreachable); c == nil || c.Node != "a" || !strings.Contains(c.Message, fix) {
			t.Errorf("with an address of b's network: %+v", c)
		}
		s, _, err := w.Services.DeployService(fixture.Ctx, model.DeployServiceInput{
			InstanceID: new(model.InstanceID("i-1")), Name: "x", Command: []string{"x"}, Port: 80,
			RegisterWhenStable: []model.RegistrationSpec{{Cluster: "prod", Protocol: "http"}},
		})
		if err != nil {
			t.Fatal(err)
		}
		if problems := w.Discovery.EntryProblems(s); len(problems) != 1 || !strings.Contains(problems[0], fix) {
			t.Errorf("its entry leads to b: %q", problems)
		}
		again, _, err := w.Fleet.RestartInstance(fixture.Ctx, "i-1")
		if err != nil || again.Addr != "10.213.1.2" {
			t.Errorf("restarted as %+v, %v", again, err)
		}
		time.Sleep(2 * time.Second)
		if c := condition(w, model.AddressUnreachable); c != nil {
			t.Errorf("after the restart: %+v", c)
		}
		if problems := w.Discovery.EntryProblems(s); len(problems) != 0 {
			t.Errorf("after the restart: %q", problems)
		}
	})
}

// full is a store on a disk that has no room for a while.
type full struct {
	state.Store
	refused int                         // how often it refuses
	stored  map[model.NodeUID]time.Time // what it took last
}

func (f *full) SaveLastSeen(ctx context.Context, seen map[model.NodeUID]time.Time) error {
	if f.refused > 0 {
		f.refused--
		return errors.New("no space left on device")
	}
	f.stored = seen
	return f.Store.SaveLastSeen(ctx, seen)
}

// If the server fails to store when it has last seen a node, it stores that time at the next flush, even without a
// further heartbeat.
func TestLastSeen_IsStoredLaterWhenTheDiskWasFull(t *testing.T) {
	t.Parallel()
	dir := t.TempDir()
	synctest.Test(t, func(t *testing.T) {
		f := &full{refused: 1}
		w := fixture.Open(t, fixture.Setup{Dir: dir, Wrap: func(s state.Store) state.Store {
			f.Store = s
			return f
		}, Opts: core.Options{FlushInterval: time.Minute}})
		n := joinNode(t, w, "n1")
		w.Beat(t, n)
		heard := w.Heartbeats.LastSeen(n)
		synctest.Sleep(2*time.Minute + time.Second) // two flushes, and no beat between them
		if f.refused != 0 || !f.stored[n.UID].Equal(heard) {
			t.Errorf("stored %v, want %s", f.stored, heard)
		}
		w.Stop()
	})
}

// An agent that stops says so: its node can be forgotten at once, unless it was started again.
func TestForget_RightAfterTheAgentStopped(t *testing.T) {
	t.Parallel()
	w := fixture.Open(t, fixture.Setup{})
	n := joinNode(t, w, "n1")
	stop := func() {
		t.Helper()
		if _, err := w.Heartbeats.Heartbeat(fixture.Ctx, model.HeartbeatInput{UID: n.UID, Incarnation: n.Incarnation, Stopping: true}); err != nil {
			t.Fatal(err)
		}
	}
	stop()
	w.Beat(t, n)
	_, _, err := w.Fleet.ForgetNode(fixture.Ctx, "n1")
	fixture.WantCode(t, err, model.Conflict)
	stop()
	if gone, _, err := w.Fleet.ForgetNode(fixture.Ctx, "n1"); err != nil || !gone.Forgotten {
		t.Errorf("forgotten as %+v, %v", gone, err)
	}
}
