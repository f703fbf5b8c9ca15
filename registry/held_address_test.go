package registry_test

import (
	"context"
	"fmt"
	"net/netip"
	"sync"
	"testing"
	"testing/synctest"
	"time"

	"github.com/muster-cloud/muster/internal/directory"
	"github.com/muster-cloud/muster/model"
	"github.com/muster-cloud/muster/registry"
)

// addWith joins a node that has further features.
func (f *farm) addWith(features ...string) *model.Node {
	in := nodeInput(fmt.Sprint("n", len(f.nodes)+1), 64, 8192)
	in.Features = append(model.Features(), features...)
	out, err := f.RegisterNode(ctx, in)
	if err != nil {
		f.t.Fatal(err)
	}
	f.nodes = append(f.nodes, out.Node)
	return out.Node
}

// confirmDirectory lets a node fetch the directory and report its mark, which it returns.
func (f *farm) confirmDirectory(t *testing.T, n *model.Node) (mark string) {
	settleDirectory(t, f.world)
	known := directory.Digest(followAsNode(t, f.world, n, "").Snapshot().Encode())
	connected, hangUp := context.WithCancel(ctx)
	var following sync.WaitGroup
	following.Go(func() {
		_ = f.Traffic().ServeNode(connected, n.UID, n.Incarnation, known, func(part *model.DirectoryPart) error {
			u, err := directory.Decode(part.Data)
			if err == nil {
				same(t, "the records for a node that has them", 0, u.Len())
				mark = u.Mark
				_, err = f.Traffic().Report(ctx, n.UID, n.Incarnation, mark)
			}
			return err
		})
	})
	synctest.Wait()
	hangUp()
	following.Wait()
	return mark
}

// addressFor runs an app on the first node until it has an address, removes it, and waits for longer than the rest.
func (f *farm) addressFor(t *testing.T, path string) string {
	t.Helper()
	in := appAt(path, 1, model.Runtime{})
	in.NodeID, in.DrainFor = new("n1"), new(time.Duration)
	d, err := f.DeployApp(ctx, in)
	same(t, "the error", nil, err)
	f.pass(2 * time.Second)
	addr := f.Instance(f.ReplicasOf(d.App)[0].InstanceID).Addr
	_, _, err = f.RemoveApp(ctx, d.App.ID)
	same(t, "the error", nil, err)
	f.pass(10 * time.Second)
	return addr
}

func sameNodeInput(n *model.Node) model.RegisterNodeInput {
	in := nodeInput(string(n.ID), n.CPUCount, n.MemoryMB)
	in.UID, in.Features = &n.UID, n.Features
	return in
}

// inHastyFarm runs a test with two nodes, in which addresses rest for a second. restart opens the server again.
func inHastyFarm(t *testing.T, retention time.Duration, test func(t *testing.T, f *farm, restart func())) {
	synctest.Test(t, func(t *testing.T) {
		s := setup{dir: t.TempDir(), opts: registry.Options{
			InstanceNetwork: netip.MustParsePrefix("10.8.0.0/22"),
			AddressRest:     time.Second,
			TerminatedTTL:   retention,
			Tombstone:       2 * time.Minute,
		}}
		f := &farm{t: t, world: open(t, s), silent: map[model.NodeUID]bool{}}
		f.disks.volumes = map[model.NodeUID]map[string]string{}
		f.add(8192)
		f.add(8192) // so that one silent node is a minority
		test(t, f, func() {
			f.stop()
			f.world = open(t, s)
			for _, n := range f.nodes {
				_, err := f.RegisterNode(ctx, sameNodeInput(n))
				same(t, "the error", nil, err)
			}
		})
		f.stop()
	})
}

func TestAddresses_WaitUntilEachNodeHasForgottenThem(t *testing.T) {
	t.Parallel()
	for _, retention := range []time.Duration{time.Hour, time.Second} {
		inHastyFarm(t, retention, func(t *testing.T, f *farm, restart func()) {
			n := f.addWith(model.FeatureDirectoryReports)
			early := f.confirmDirectory(t, n)
			same(t, "the first app", "10.8.0.2", f.addressFor(t, "shop/web"))
			same(t, "another app", "10.8.0.3", f.addressFor(t, "office/books"))
			same(t, "the first app again", "10.8.0.2", f.addressFor(t, "shop/web"))
			restart()
			_, err := f.Traffic().Report(ctx, n.UID, n.Incarnation, early)
			same(t, "the error", nil, err)
			same(t, "after a restart and a late report", "10.8.0.4", f.addressFor(t, "office/mail"))
			f.confirmDirectory(t, n)
			f.pass(10 * time.Second)
			same(t, "once the node has caught up", "10.8.0.2", f.addressFor(t, "office/wiki"))
		})
	}
}

func TestAddresses_AreNotUsedUpByALostNode(t *testing.T) {
	t.Parallel()
	for _, feature := range []string{model.FeatureDirectoryReports, model.IngressFeature(80, 443)} {
		inHastyFarm(t, time.Second, func(t *testing.T, f *farm, _ func()) {
			n := f.addWith(feature)
			f.silent[n.UID] = true
			f.pass(45 * time.Second)
			f.addressFor(t, "shop/web")
			f.pass(270 * time.Second)
			same(t, "the node", model.Pruned, f.View().NodeByUID(n.UID).Status)
			same(t, "beside one that it may know", "10.8.0.3", f.addressFor(t, "office/books"))
			same(t, "one that it cannot know", "10.8.0.3", f.addressFor(t, "office/mail"))
			f.pass(2 * time.Minute)
			same(t, "when it cannot return", "10.8.0.2", f.addressFor(t, "office/wiki"))
		})
	}
}

func TestAppAddresses_WaitUntilEachNodeHasForgottenThem(t *testing.T) {
	t.Parallel()
	inHastyFarm(t, time.Hour, func(t *testing.T, f *farm, _ func()) {
		n := f.addWith(model.FeatureDirectoryReports)
		for k := 1; k <= 255; k++ {
			f.deployAt(t, fmt.Sprint("main/a", k), 0, model.Runtime{})
		}
		f.confirmDirectory(t, n)
		_, _, err := f.RemoveApp(ctx, "a7")
		same(t, "the error", nil, err)
		f.pass(25 * time.Second)
		same(t, "while a node knows it", "", f.Seen(ctx).App("a255").Address)
		f.confirmDirectory(t, n)
		f.pass(15 * time.Second)
		same(t, "afterwards", "10.8.3.7", f.Seen(ctx).App("a255").Address)
	})
}

func TestHosts_NameTheNodesThatLackChanges(t *testing.T) {
	t.Parallel()
	withIngress(t, func(t *testing.T, f *ingressFarm) {
		f.giveHost("web", "shop.internal")
		reason := func() string { return f.Hosts().OfApp(ctx, "app-1")[0].StatusReason }
		same(t, "the reason", "", reason())
		f.hangUp()
		f.wait(time.Second)
		const lag = "changes do not reach n1 (its agent is not connected)"
		same(t, "the reason", lag, reason())
		f.wantWhy("https://removed.internal", lag)
		f.restartServer()
		same(t, "after its return", "", reason())
	})
}
