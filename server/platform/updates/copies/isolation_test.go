package copies_test

import (
	"fmt"
	"slices"
	"strings"
	"testing"
	"time"

	"github.com/muster-cloud/muster/internal/backup/drill"
	"github.com/muster-cloud/muster/model"
	"github.com/muster-cloud/muster/server/base"
	"github.com/muster-cloud/muster/server/registry/test/fixture"
	"github.com/muster-cloud/muster/server/store"
)

func isolate(w *fixture.Server, name string, isolated bool) error {
	_, _, err := w.Projects.Isolate(fixture.Ctx, name, isolated)
	return err
}

// isolatedOn returns the projects of a node's isolated instances, on which assignments and directory must agree.
func isolatedOn(w *fixture.Server, t *testing.T, n *model.Node) (projects []string) {
	t.Helper()
	d := fixture.FollowAsNode(t, w, n, "")
	wanted, err := w.NodeSync.Assignments(fixture.Ctx, n.UID, n.Incarnation)
	fixture.NoError(t, err)
	for _, i := range wanted.Instances {
		m := d.Machine(i.Machine)
		fixture.Equal(t, "whether the node awaits the record of "+i.Name, m.IsIsolated(), i.Runtime.Internal != nil)
		if m.IsIsolated() && m.IsInternal() && m.Closed && d.Cluster().Filtered {
			projects = append(projects, m.Project)
		}
	}
	return projects
}

func TestIsolate_CoversEveryInstanceForItsLife(t *testing.T) {
	t.Parallel()
	fixture.WithShop(t, []int{8192}, func(t *testing.T, s *fixture.Shop) {
		fixture.WantCode(t, isolate(s.Cluster.Server, "shop", false), model.NotFound)
		fixture.NoError(t, isolate(s.Cluster.Server, "Shop", true))
		s.Up(fixture.ShopFile("web"))
		s.DeployAt(t, "blog/web", 1, model.Runtime{})
		s.SetJob(fixture.TidyJob("@daily"))
		s.RunJob()
		s.Must(s.Apps.LaunchOneOff(fixture.Ctx, "shop/web"))
		s.Must(s.Projects.Open(fixture.Ctx, "shop"))
		s.Advance(time.Second)
		fixture.Equal(t, "the isolated instances", []string{"shop", "shop", "shop"}, isolatedOn(s.Cluster.Server, t, s.Machines[0]))
		fixture.WantCode(t, isolate(s.Cluster.Server, "shop", false), model.Conflict)
		fixture.WantCode(t, isolate(s.Cluster.Server, "blog", true), model.Conflict)

		_, _, err := s.Versions.Remove(fixture.Ctx, model.RemoveProjectInput{Name: "shop", Volumes: true})
		fixture.NoError(t, err)
		s.Advance(2 * time.Minute)
		fixture.Equal(t, "isolated after its removal", true, s.Projects.Get(fixture.Ctx, "shop").Isolated)
		fixture.NoError(t, isolate(s.Cluster.Server, "shop", false))
	})
}

func TestIsolate_SharesNoExternalNetwork(t *testing.T) {
	t.Parallel()
	fixture.WithCluster(t, []int{4096}, func(t *testing.T, f *fixture.Cluster) {
		fixture.NoError(t, isolate(f.Server, "copy", true))
		f.CloseProject(t, "blog")
		shared := model.Runtime{Networks: []string{"external:data"}}
		db, web := f.DeployAt(t, "copy/db", 1, shared).App, f.DeployAt(t, "blog/web", 1, shared).App
		f.SettleApps(t)
		d := fixture.FollowAsNode(t, f.Server, f.Machines[0], "")
		inside, outside := d.Replicas(string(db.ID))[0], d.Replicas(string(web.ID))[0]
		fixture.Equal(t, "its own name", true, d.Lookup(inside, "db").Found)
		fixture.Equal(t, "a name across", false, d.Lookup(outside, "db").Found || d.Lookup(inside, "web").Found)
		fixture.Equal(t, "a connection across", false, inside.Admits(outside) || outside.Admits(inside))
	})
}

func TestIsolate_AvoidsOlderAgents(t *testing.T) {
	t.Parallel()
	w := fixture.Open(t, fixture.Setup{})
	fixture.NoError(t, isolate(w, "main", true))
	in := fixture.NodeInput("n1", 4, 4096)
	in.Features = model.Features()
	out, err := w.NodeSync.RegisterNode(fixture.Ctx, in)
	fixture.NoError(t, err)
	w.Launch(t, fixture.Launch(model.Nano))

	in.UID, in.Incarnation = &out.Node.UID, 2
	in.Features = slices.DeleteFunc(model.Features(), func(f string) bool { return f == model.FeatureIsolation })
	_, err = w.NodeSync.RegisterNode(fixture.Ctx, in)
	fixture.NoError(t, err)
	wanted, err := w.NodeSync.Assignments(fixture.Ctx, out.Node.UID, 2)
	fixture.NoError(t, err)
	fixture.Equal(t, "the order to a downgraded agent", model.WantStopped, wanted.Instances[0].Desired)
	_, _, err = w.Fleet.LaunchInstance(fixture.Ctx, fixture.Launch(model.Nano))
	fixture.WantCode(t, err, model.NoCapacity)
}

// markDrill stops the server and marks its database.
func markDrill(f *fixture.Cluster, t *testing.T) {
	f.Stop()
	db, err := fixture.OpenStore(fixture.Ctx, store.Options{Dir: f.Dir})
	fixture.NoError(t, err)
	fixture.NoError(t, drill.Begin(fixture.Ctx, db))
	fixture.NoError(t, db.Close())
	time.Sleep(time.Millisecond) // starts are ordered by their times, and virtual time stands still
}

// beginDrill continues as a drill, which none of the present nodes calls.
func beginDrill(f *fixture.Cluster, t *testing.T) {
	markDrill(f, t)
	f.Server = fixture.Open(t, fixture.Setup{Dir: f.Dir})
	for _, n := range f.Machines {
		f.Silent[n.UID] = true
	}
}

func TestDrill_LeavesTheFormerNodesAlone(t *testing.T) {
	t.Parallel()
	fixture.WithShop(t, []int{4096}, func(t *testing.T, s *fixture.Shop) {
		s.Up(fixture.ShopFile("web"))
		plain := s.Launch(t, fixture.Launch(model.Nano))
		fixture.Equal(t, "the notices before", 0, len(base.DrillSymptoms(s.View())))
		beginDrill(s.Cluster, t)
		fixture.Equal(t, "the notice", "DRILL", s.Insight.WhyCluster(fixture.Ctx).Notices[0].Code)
		s.Must(s.Fleet.TerminateInstance(fixture.Ctx, plain.ID))
		s.Advance(time.Second)
		fixture.Equal(t, "the nudges", 0, s.FakeAgents.Nudged.Load())
		in := fixture.NodeInput("n1", 4, 4096)
		in.UID = &s.Machines[0].UID
		_, err := s.NodeSync.RegisterNode(fixture.Ctx, in)
		fixture.WantCode(t, err, model.Unavailable)

		s.Add(4096)
		peers, err := s.Network.Peers(fixture.Ctx, s.Machines[1].UID, 1)
		fixture.NoError(t, err)
		fixture.Equal(t, "the peers", 0, len(peers.Nodes))
		fixture.Equal(t, "the instances in the directory", 0, len(fixture.FollowAsNode(t, s.Server, s.Machines[1], "").Snapshot().Members))
	})
}

func TestDrill_IsolatesEverythingAndSendsNothing(t *testing.T) {
	t.Parallel()
	fixture.WithAlerts(t, func(t *testing.T, a *fixture.AlertCluster) {
		a.AddTarget(model.AddAlertTargetInput{Name: "monitor", URL: a.Other.URL, HeartbeatEvery: new(time.Minute)})
		a.Up(fixture.ShopFile("web"))
		a.SetJob(fixture.TidyJob("4 * * * *"))
		before := len(a.Other.Accepted()) // one or two: the commit of a target and AddTarget both wake the sender
		fixture.Equal(t, "whether a heartbeat came before the drill", true, before > 0)
		beginDrill(a.Shop.Cluster, t)
		a.Add(4096)
		a.WantAlerts(5 * time.Minute) // three nodes are silent
		fixture.Equal(t, "the heartbeats, with those before the drill", before, len(a.Other.Accepted()))
		problem, err := a.Alerts.TestTarget(fixture.Ctx, "hook")
		fixture.Equal(t, fmt.Sprint("a refused test message: ", problem, err), true, strings.Contains(problem, "drill"))
		a.WantRuns("SKIPPED", "drill")

		for _, n := range a.Machines[:3] {
			a.Must(a.Fleet.RemoveNode(fixture.Ctx, string(n.ID), model.WarnNodeInUse))
		}
		a.Wait(time.Minute)
		a.RunJob()
		a.Launch(t, fixture.Launch(model.Nano))
		a.Advance(time.Second)
		fixture.Equal(t, "the isolated instances", []string{"shop", "shop", "main"}, isolatedOn(a.Shop.Cluster.Server, t, a.Machines[3]))
		fixture.WantCode(t, isolate(a.Shop.Cluster.Server, "empty", false), model.Conflict)
	})
}

func TestDrill_OrdersNoCertificate(t *testing.T) {
	t.Parallel()
	fixture.WithIngress(t, func(t *testing.T, f *fixture.IngressCluster) {
		f.GiveHost("web", "shop.example.com")
		f.Wait(time.Minute)
		fixture.Equal(t, "the orders before", 1, len(f.Orders))
		markDrill(f.Cluster, t)
		f.RestartServer()
		f.GiveHost("blog", "blog.example.com")
		f.SkipDays(400)
		fixture.Equal(t, "the orders", 1, len(f.Orders))
	})
}
