package projects_test

import (
	"fmt"
	"slices"
	"strings"
	"testing"
	"time"

	"github.com/muster-cloud/muster/internal/backup/drill"
	"github.com/muster-cloud/muster/model"
	"github.com/muster-cloud/muster/registry/internal/core"
	. "github.com/muster-cloud/muster/registry/internal/test/fixture"
	"github.com/muster-cloud/muster/registry/store"
)

func isolate(w *World, name string, isolated bool) error {
	_, _, err := w.Projects().Isolate(Ctx, name, isolated)
	return err
}

// isolatedOn returns the projects of a node's isolated instances, on which assignments and directory must agree.
func isolatedOn(w *World, t *testing.T, n *model.Node) (projects []string) {
	t.Helper()
	d := FollowAsNode(t, w, n, "")
	wanted, err := w.Assignments(Ctx, n.UID, n.Incarnation)
	WantCode(t, err, "")
	for _, i := range wanted.Instances {
		m := d.Machine(i.Machine)
		Same(t, "whether the node awaits the record of "+i.Name, m.IsIsolated(), i.Runtime.Internal != nil)
		if m.IsIsolated() && m.IsInternal() && m.Closed && d.Cluster().Filtered {
			projects = append(projects, m.Project)
		}
	}
	return projects
}

func TestIsolate_CoversEveryInstanceForItsLife(t *testing.T) {
	t.Parallel()
	InShop(t, []int{8192}, func(t *testing.T, s *Shop) {
		WantCode(t, isolate(s.Farm.World, "shop", false), model.NotFound)
		WantCode(t, isolate(s.Farm.World, "Shop", true), "")
		s.Up(ShopFile("web"))
		s.DeployAt(t, "blog/web", 1, model.Runtime{})
		s.SetJob(TidyJob("@daily"))
		s.RunJob()
		s.Must(s.LaunchOneOff(Ctx, "shop/web"))
		s.Must(s.Projects().Open(Ctx, "shop"))
		s.Pass(time.Second)
		Same(t, "the isolated instances", []string{"shop", "shop", "shop"}, isolatedOn(s.Farm.World, t, s.Machines[0]))
		WantCode(t, isolate(s.Farm.World, "shop", false), model.Conflict)
		WantCode(t, isolate(s.Farm.World, "blog", true), model.Conflict)

		_, _, err := s.Versions().Remove(Ctx, model.RemoveProjectInput{Name: "shop", Volumes: true})
		WantCode(t, err, "")
		s.Pass(2 * time.Minute)
		Same(t, "isolated after its removal", true, s.Projects().Get(Ctx, "shop").Isolated)
		WantCode(t, isolate(s.Farm.World, "shop", false), "")
	})
}

func TestIsolate_SharesNoExternalNetwork(t *testing.T) {
	t.Parallel()
	InFarm(t, []int{4096}, func(t *testing.T, f *Farm) {
		WantCode(t, isolate(f.World, "copy", true), "")
		f.CloseProject(t, "blog")
		shared := model.Runtime{Networks: []string{"external:data"}}
		db, web := f.DeployAt(t, "copy/db", 1, shared).App, f.DeployAt(t, "blog/web", 1, shared).App
		f.SettleApps(t)
		d := FollowAsNode(t, f.World, f.Machines[0], "")
		inside, outside := d.Replicas(string(db.ID))[0], d.Replicas(string(web.ID))[0]
		Same(t, "its own name", true, d.Lookup(inside, "db").Found)
		Same(t, "a name across", false, d.Lookup(outside, "db").Found || d.Lookup(inside, "web").Found)
		Same(t, "a connection across", false, inside.Admits(outside) || outside.Admits(inside))
	})
}

func TestIsolate_AvoidsOlderAgents(t *testing.T) {
	t.Parallel()
	w := Open(t, Setup{})
	WantCode(t, isolate(w, "main", true), "")
	in := NodeInput("n1", 4, 4096)
	in.Features = model.Features()
	out, err := w.RegisterNode(Ctx, in)
	WantCode(t, err, "")
	w.Launch(t, Launch(model.Nano))

	in.UID, in.Incarnation = &out.Node.UID, 2
	in.Features = slices.DeleteFunc(model.Features(), func(f string) bool { return f == model.FeatureIsolation })
	_, err = w.RegisterNode(Ctx, in)
	WantCode(t, err, "")
	wanted, err := w.Assignments(Ctx, out.Node.UID, 2)
	WantCode(t, err, "")
	Same(t, "the order to a downgraded agent", model.WantStopped, wanted.Instances[0].Desired)
	_, _, err = w.LaunchInstance(Ctx, Launch(model.Nano))
	WantCode(t, err, model.NoCapacity)
}

// markDrill stops the server and marks its database.
func markDrill(f *Farm, t *testing.T) {
	f.Stop()
	db, err := OpenStore(Ctx, store.Options{Dir: f.Dir})
	WantCode(t, err, "")
	WantCode(t, drill.Begin(Ctx, db), "")
	WantCode(t, db.Close(), "")
	time.Sleep(time.Millisecond) // starts are ordered by their times, and virtual time stands still
}

// beginDrill continues as a drill, which none of the present nodes calls.
func beginDrill(f *Farm, t *testing.T) {
	markDrill(f, t)
	f.World = Open(t, Setup{Dir: f.Dir})
	for _, n := range f.Machines {
		f.Silent[n.UID] = true
	}
}

func TestDrill_LeavesTheFormerNodesAlone(t *testing.T) {
	t.Parallel()
	InShop(t, []int{4096}, func(t *testing.T, s *Shop) {
		s.Up(ShopFile("web"))
		plain := s.Launch(t, Launch(model.Nano))
		Same(t, "the notices before", 0, len(core.DrillSymptoms(s.View())))
		beginDrill(s.Farm, t)
		Same(t, "the notice", "DRILL", s.WhyCluster(Ctx).Notices[0].Code)
		s.Must(s.TerminateInstance(Ctx, plain.ID))
		s.Pass(time.Second)
		Same(t, "the nudges", 0, s.FakeAgents.Nudged.Load())
		in := NodeInput("n1", 4, 4096)
		in.UID = &s.Machines[0].UID
		_, err := s.RegisterNode(Ctx, in)
		WantCode(t, err, model.Unavailable)

		s.Add(4096)
		peers, err := s.Peers(Ctx, s.Machines[1].UID, 1)
		WantCode(t, err, "")
		Same(t, "the peers", 0, len(peers.Nodes))
		Same(t, "the instances in the directory", 0, len(FollowAsNode(t, s.World, s.Machines[1], "").Snapshot().Members))
	})
}

func TestDrill_IsolatesEverythingAndSendsNothing(t *testing.T) {
	t.Parallel()
	WithAlerts(t, func(t *testing.T, a *Alerted) {
		a.AddTarget(model.AddAlertTargetInput{Name: "monitor", URL: a.Other.URL, HeartbeatEvery: new(time.Minute)})
		a.Up(ShopFile("web"))
		a.SetJob(TidyJob("4 * * * *"))
		beginDrill(a.Shop.Farm, t)
		a.Add(4096)
		a.Gets(5 * time.Minute) // three nodes are silent
		Same(t, "the heartbeats, with the one before the drill", 1, len(a.Other.Accepted()))
		problem, err := a.Alerts().TestTarget(Ctx, "hook")
		Same(t, fmt.Sprint("a refused test message: ", problem, err), true, strings.Contains(problem, "drill"))
		a.Ran("SKIPPED", "drill")

		for _, n := range a.Machines[:3] {
			a.Must(a.RemoveNode(Ctx, string(n.ID)))
		}
		a.Wait(time.Minute)
		a.RunJob()
		a.Launch(t, Launch(model.Nano))
		a.Pass(time.Second)
		Same(t, "the isolated instances", []string{"shop", "shop", "main"}, isolatedOn(a.Shop.Farm.World, t, a.Machines[3]))
		WantCode(t, isolate(a.Shop.Farm.World, "empty", false), model.Conflict)
	})
}

func TestDrill_OrdersNoCertificate(t *testing.T) {
	t.Parallel()
	WithIngress(t, func(t *testing.T, f *IngressFarm) {
		f.GiveHost("web", "shop.example.com")
		f.Wait(time.Minute)
		Same(t, "the orders before", 1, len(f.Orders))
		markDrill(f.Farm, t)
		f.RestartServer()
		f.GiveHost("blog", "blog.example.com")
		f.SkipDays(400)
		Same(t, "the orders", 1, len(f.Orders))
	})
}
