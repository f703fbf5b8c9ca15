package network_test

import (
	"context"
	"fmt"
	"strings"
	"sync"
	"testing"
	"testing/synctest"
	"time"

	"github.com/muster-cloud/muster/internal/net/directory"
	"github.com/muster-cloud/muster/internal/test/tier"
	"github.com/muster-cloud/muster/model"
	"github.com/muster-cloud/muster/server/registry/test/fixture"
)

// addWith joins a node that has further features.
func addWith(f *fixture.Cluster, features ...string) *model.Node {
	in := fixture.NodeInput(fmt.Sprint("n", len(f.Machines)+1), 64, 8192)
	in.Features = append(model.Features(), features...)
	out, err := f.NodeSync.RegisterNode(fixture.Ctx, in)
	if err != nil {
		f.T.Fatal(err)
	}
	f.Machines = append(f.Machines, out.Node)
	return out.Node
}

// confirmDirectory lets a node fetch the directory and report its mark, which it returns.
func confirmDirectory(f *fixture.Cluster, t *testing.T, n *model.Node) (mark string) {
	fixture.SettleDirectory(t, f.Server)
	known := directory.Digest(fixture.FollowAsNode(t, f.Server, n, "").Snapshot().Encode())
	connected, hangUp := context.WithCancel(fixture.Ctx)
	var following sync.WaitGroup
	following.Go(func() {
		_ = f.Traffic.ServeNode(connected, n.UID, n.Incarnation, known, func(part *model.DirectoryPart) error {
			u, err := directory.Decode(part.Data)
			if err == nil {
				fixture.Equal(t, "the records for a node that has them", 0, u.Len())
				mark = u.Mark
				_, err = f.Traffic.Report(fixture.Ctx, n.UID, n.Incarnation, mark)
			}
			return err
		})
	})
	synctest.Wait()
	hangUp()
	following.Wait()
	return mark
}

func addressFor(f *fixture.Cluster, t *testing.T, path string) string {
	t.Helper()
	addr, _ := runBriefly(f, t, fixture.AppAt(path, 1, model.Runtime{}))
	return addr
}

func portFor(f *fixture.Cluster, t *testing.T, path string) int {
	t.Helper()
	_, s := runBriefly(f, t, fixture.AppAt(path, 1, model.Runtime{Ports: []model.PortMapping{{Target: 80, Count: 2}}}))
	return s.Ports()[0].Port - model.DefaultPortFrom
}

// runBriefly runs an app on the first node until it has an address, removes it, and waits for longer than the rest.
func runBriefly(f *fixture.Cluster, t *testing.T, in model.DeployAppInput) (string, *model.Service) {
	t.Helper()
	in.NodeID, in.DrainFor = new("n1"), new(time.Duration)
	d, err := f.Apps.DeployApp(fixture.Ctx, in)
	fixture.Equal(t, "the error", nil, err)
	f.Advance(2 * time.Second)
	s := f.Apps.ReplicasOf(d.App)[0]
	addr := f.View().Instance(s.InstanceID).Addr
	_, _, err = f.RemoveApp(fixture.Ctx, d.App.ID)
	fixture.Equal(t, "the error", nil, err)
	f.Advance(10 * time.Second)
	return addr, s
}

// A released address goes to no other app until the node has confirmed the directory without it, even after a server
// restart.
func TestAddresses_WaitUntilEachNodeHasForgottenThem(t *testing.T) {
	tier.Require(t, tier.Full)
	t.Parallel()
	for _, retention := range []time.Duration{time.Hour, time.Second} {
		fixture.WithShortRetention(t, retention, func(t *testing.T, f *fixture.Cluster, restart func()) {
			n := addWith(f, model.FeatureDirectoryReports)
			early := confirmDirectory(f, t, n)
			fixture.Equal(t, "the first app", "10.8.0.2", addressFor(f, t, "shop/web"))
			fixture.Equal(t, "another app", "10.8.0.3", addressFor(f, t, "office/books"))
			fixture.Equal(t, "the first app again", "10.8.0.2", addressFor(f, t, "shop/web"))
			restart()
			_, err := f.Traffic.Report(fixture.Ctx, n.UID, n.Incarnation, early)
			fixture.Equal(t, "the error", nil, err)
			fixture.Equal(t, "after a restart and a late report", "10.8.0.4", addressFor(f, t, "office/mail"))
			confirmDirectory(f, t, n)
			f.Advance(10 * time.Second)
			fixture.Equal(t, "once the node has caught up", "10.8.0.2", addressFor(f, t, "office/wiki"))
		})
	}
}

// A released port goes to no other app until the node has confirmed the directory without it, even after a server
// restart.
func TestAssignedPorts_WaitForAbsentNodes(t *testing.T) {
	t.Parallel()
	for _, retention := range []time.Duration{time.Hour, time.Second} {
		fixture.WithShortRetention(t, retention, func(t *testing.T, f *fixture.Cluster, restart func()) {
			n := addWith(f, model.FeatureDirectoryReports)
			confirmDirectory(f, t, n)
			fixture.Equal(t, "the first app", 0, portFor(f, t, "shop/web"))
			fixture.Equal(t, "another app", 2, portFor(f, t, "office/books"))
			fixture.Equal(t, "the first app again", 0, portFor(f, t, "shop/web"))
			restart()
			fixture.Equal(t, "after a restart", 4, portFor(f, t, "office/mail"))
			confirmDirectory(f, t, n)
			fixture.Equal(t, "once the node has caught up", 0, portFor(f, t, "office/wiki"))
		})
	}
}

// The port of a removed service isn't reused until the node has confirmed the directory, although its instance still
// runs.
func TestAssignedPorts_WaitAlsoIfTheirInstanceStays(t *testing.T) {
	t.Parallel()
	fixture.WithShortRetention(t, time.Second, func(t *testing.T, f *fixture.Cluster, _ func()) {
		i := f.Launch(t, model.LaunchInstanceInput{Type: model.Nano, Image: "minimal"})
		n := addWith(f, model.FeatureDirectoryReports)
		confirmDirectory(f, t, n)
		nextPort := func() int {
			in := fixture.Web(i.ID)
			in.Publish = &model.Published{Protocol: model.TCP}
			s, _, err := f.Services.DeployService(fixture.Ctx, in)
			fixture.NoError(t, err)
			f.Advance(2 * time.Second)
			_, _, err = f.RemoveService(fixture.Ctx, s.ID)
			fixture.NoError(t, err)
			f.Advance(20 * time.Second)
			return s.Publish.Port - model.DefaultPortFrom
		}
		fixture.Equal(t, "the ports", []int{0, 1}, []int{nextPort(), nextPort()})
		confirmDirectory(f, t, n)
		fixture.Equal(t, "once the node has caught up", 0, nextPort())
	})
}

// A pruned node blocks only the released addresses that it may know, and only until it can no longer return.
func TestAddresses_AreNotUsedUpByALostNode(t *testing.T) {
	t.Parallel()
	for _, feature := range []string{model.FeatureDirectoryReports, model.IngressFeature(80, 443)} {
		fixture.WithShortRetention(t, time.Second, func(t *testing.T, f *fixture.Cluster, _ func()) {
			n := addWith(f, feature)
			f.Silent[n.UID] = true
			f.Advance(45 * time.Second)
			addressFor(f, t, "shop/web")
			f.Advance(270 * time.Second)
			fixture.Equal(t, "the node", model.Pruned, f.View().NodeByUID(n.UID).Status)
			fixture.Equal(t, "beside one that it may know", "10.8.0.3", addressFor(f, t, "office/books"))
			fixture.Equal(t, "one that it cannot know", "10.8.0.3", addressFor(f, t, "office/mail"))
			f.Advance(2 * time.Minute)
			fixture.Equal(t, "when it cannot return", "10.8.0.2", addressFor(f, t, "office/wiki"))
		})
	}
}

// An app that waits for an address gets that of a removed app only after the node has confirmed the directory without
// it.
func TestAppAddresses_WaitUntilEachNodeHasForgottenThem(t *testing.T) {
	tier.Require(t, tier.Full)
	t.Parallel()
	fixture.WithShortRetention(t, time.Hour, func(t *testing.T, f *fixture.Cluster, _ func()) {
		n := addWith(f, model.FeatureDirectoryReports)
		for k := 1; k <= 255; k++ {
			f.DeployAt(t, fmt.Sprint("main/a", k), 0, model.Runtime{})
		}
		confirmDirectory(f, t, n)
		_, _, err := f.RemoveApp(fixture.Ctx, "a7")
		fixture.Equal(t, "the error", nil, err)
		f.Advance(25 * time.Second)
		fixture.Equal(t, "while a node knows it", "", f.Seen(fixture.Ctx).App("a255").Address)
		confirmDirectory(f, t, n)
		f.Advance(15 * time.Second)
		fixture.Equal(t, "afterwards", "10.8.3.7", f.Seen(fixture.Ctx).App("a255").Address)
	})
}

// While an ingress node's agent is disconnected, a domain's status and explanation say that changes don't reach that
// node.
func TestHosts_NameTheNodesThatLackChanges(t *testing.T) {
	t.Parallel()
	fixture.WithIngress(t, func(t *testing.T, f *fixture.IngressCluster) {
		f.GiveHost("web", "shop.internal")
		reason := func() string { return f.Hosts.OfApp(fixture.Ctx, "app-1")[0].StatusReason }
		fixture.Equal(t, "the reason", "", reason())
		f.HangUp()
		f.Wait(time.Second)
		const lag = "changes do not reach n1 (its agent is not connected)"
		fixture.Equal(t, "the reason", lag, reason())
		f.WantWhy("https://removed.internal", lag)
		f.RestartServer()
		fixture.Equal(t, "after its return", "", reason())
	})
}

// If the agent of the only ingress node is silent, the explanation of a URL allows that the node may still serve it.
func TestHosts_TheOnlyIngressMayServeWithoutItsAgent(t *testing.T) {
	t.Parallel()
	fixture.WithShortRetention(t, time.Hour, func(t *testing.T, f *fixture.Cluster, _ func()) {
		f.Silent[addWith(f, model.IngressFeature(80, 443)).UID] = true
		in := fixture.AppAt("shop/web", 0, model.Runtime{})
		in.Hosts = []model.HostInput{{Host: "shop.internal"}}
		_, err := f.Apps.DeployApp(fixture.Ctx, in)
		fixture.NoError(t, err)
		f.Advance(time.Minute)
		why, err := f.Hosts.Reach(fixture.Ctx, "https://shop.internal")
		fixture.NoError(t, err)
		fixture.Equal(t, why.Summary, true, strings.Contains(why.Summary, "unless a node"))
		reason := f.Hosts.OfApp(fixture.Ctx, "app-1")[0].StatusReason
		fixture.Equal(t, reason, true, strings.Contains(reason, "changes do not reach n3"))
	})
}
