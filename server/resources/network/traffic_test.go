package network_test

import (
	"fmt"
	"net/netip"
	"slices"
	"strings"
	"testing"
	"testing/synctest"
	"time"

	"github.com/muster-cloud/muster/internal/net/directory"
	"github.com/muster-cloud/muster/internal/test/load"
	"github.com/muster-cloud/muster/internal/test/tier"
	"github.com/muster-cloud/muster/model"
	"github.com/muster-cloud/muster/server/registry"
	"github.com/muster-cloud/muster/server/registry/test/fixture"
)

// An app's backends are its healthy replicas, or those of its current release if none is healthy, and they outlast a
// silent agent.
func TestDirectory_BackendsFollowHealthAndRollouts(t *testing.T) {
	t.Parallel()
	fixture.WithCluster(t, []int{4096}, func(t *testing.T, f *fixture.Cluster) {
		d := fixture.FollowAsNode(t, f.Server, f.Machines[0], "")
		backends := func(unhealthy ...model.InstanceID) (ids []string) {
			f.Alter = func(_ *model.Node, m *model.InstanceReportInput) {
				if slices.Contains(unhealthy, m.ID) && len(m.Services) > 0 {
					m.Services[0].Health = model.HealthUnknown
				}
			}
			f.SettleApps(t)
			for _, m := range d.Backends("app-1") {
				ids = append(ids, m.ID)
			}
			return ids
		}
		address := f.MustDeploy(fixture.WebApp(2)).App.Address
		fixture.Equal(t, "the first release, not healthy yet", []string{"i-1", "i-2"}, backends("i-1", "i-2"))
		fixture.Equal(t, "one is published", []string{"i-2"}, backends("i-1"))
		fixture.Equal(t, "both are", []string{"i-1", "i-2"}, backends())
		f.MustDeploy(model.DeployAppInput{Env: model.Map{"A": "next"}})
		fixture.Equal(t, "a new replica is not healthy yet", []string{"i-1", "i-2"}, backends("i-3"))
		fixture.Equal(t, "none is healthy", []string{"i-1", "i-2"}, backends("i-1", "i-2", "i-3", "i-4"))
		backends()
		fixture.Equal(t, "after the rollout", []string{"i-3", "i-4"}, backends())
		fixture.Equal(t, "the new release is current", []string{"i-3", "i-4"}, backends("i-3", "i-4"))
		f.Alter = nil
		f.SettleApps(t) // without reading d, which a timer changes next
		f.Silent[f.Machines[0].UID] = true
		time.Sleep(45 * time.Second)
		fixture.Equal(t, "the agent is stopped", []string{"i-3", "i-4"}, backends())
		fixture.Equal(t, "the address", "["+address+"]", fmt.Sprint(d.Lookup(nil, "web").Addresses))
		fixture.Equal(t, "snapshots", 1, d.Snapshots)
	})
}

// A node that is up to date is sent nothing when it connects, and one that falls far behind gets a new snapshot.
func TestDirectory_CatchesUp(t *testing.T) {
	t.Parallel()
	fixture.WithCluster(t, []int{4096}, func(t *testing.T, f *fixture.Cluster) {
		f.DeployAt(t, "shop/db", 1, model.Runtime{})
		f.SettleApps(t)
		slow := fixture.FollowAsNode(t, f.Server, f.Machines[0], "")
		current := fixture.FollowAsNode(t, f.Server, f.Machines[0], directory.Digest(slow.Snapshot().Encode()))
		fixture.Equal(t, "bytes for a node that is up to date", 0, current.Bytes)
		slow.Gate = make(chan struct{})
		for k := range 261 {
			change := f.Projects.Close
			if k%2 == 1 {
				change = f.Projects.Open
			}
			_, _, err := change(fixture.Ctx, "shop")
			fixture.Equal(t, "the error", nil, err)
			time.Sleep(30 * time.Millisecond)
		}
		close(slow.Gate)
		fixture.SettleDirectory(t, f.Server)
		fixture.Equal(t, "snapshots", []int{2, 0}, []int{slow.Snapshots, current.Snapshots})
		fixture.Equal(t, "closed", true, slow.Member("i-1").Closed && current.Member("i-1").Closed)
	})
}

// TestScale_CostDoesNotGrowWithTheCluster counts the rows that the same change reads.
func TestDirectory_AChangeSendsOneRecord(t *testing.T) {
	t.Parallel()
	dir, size := t.TempDir(), load.Size(500, 10_000)
	fixture.Populate(t, dir, size, size)
	fixture.PublishServices(t, dir)
	synctest.Test(t, func(t *testing.T) {
		w := fixture.Open(t, fixture.Setup{Dir: dir, Opts: fixture.BigNetwork()})
		h := &fixture.Host{Server: w, TheInstance: w.View().Instance("i-7")}
		h.TheNode = w.View().NodeByUID(h.TheInstance.NodeUID)
		d := fixture.FollowAsNode(t, w, h.TheNode, "")
		fixture.Equal(t, "targets", size, len(d.Targets(nil, "web")))
		before := d.Bytes
		h.ReportStatus(t, model.Running, fixture.ServiceReport(h.Service("svc-7"), model.ServiceRunning, model.HealthBad))
		fixture.SettleDirectory(t, w)
		fixture.Equal(t, "targets after a failure", size-1, len(d.Targets(nil, "web")))
		if sent := d.Bytes - before; sent > 400 {
			t.Errorf("the change took %d bytes", sent)
		}
		w.Stop()
	})
}

// When app addresses run out, an app gets a warning and later a released address, and a new node may take the whole
// block.
func TestAppAddresses_RunOutRestAndGiveWay(t *testing.T) {
	tier.Require(t, tier.Full)
	t.Parallel()
	synctest.Test(t, func(t *testing.T) {
		s := fixture.Setup{Dir: t.TempDir(), Opts: registry.Options{
			InstanceNetwork: netip.MustParsePrefix("10.8.0.0/23"),
			AddressRest:     15 * time.Second,
		}}
		f := &fixture.Cluster{T: t, Server: fixture.Open(t, s), Disks: fixture.Disks{Volumes: map[model.NodeUID]map[string]string{}}}
		f.Add(4096)
		addressOf := func(app model.AppID) string { return f.Seen(fixture.Ctx).App(app).Address }
		for k := 1; k <= 254; k++ {
			fixture.Equal(t, "an address", fmt.Sprint("10.8.1.", k), f.DeployAt(t, fmt.Sprint("main/a", k), 0, model.Runtime{}).App.Address)
		}
		fixture.Equal(t, "the warning", model.WarnNoAddress, f.DeployAt(t, "main/late", 1, model.Runtime{}).Warnings[0].Code)
		d := fixture.FollowAsNode(t, f.Server, f.Machines[0], "")
		f.SettleApps(t)
		fixture.Equal(t, "the name without an address", "[10.8.0.2]", fmt.Sprint(d.Lookup(nil, "late").Addresses))
		why, _ := f.Insight.Why(fixture.Ctx, "late", false)
		fixture.Equal(t, "why names the cause", true, strings.Contains(fmt.Sprint(why.Because), "no free block"))

		_, _, err := f.RemoveApp(fixture.Ctx, "a7")
		fixture.Equal(t, "the error", nil, err)
		fixture.SettleDirectory(t, f.Server)
		f.Stop()
		f.Server = fixture.Open(t, s)
		time.Sleep(12 * time.Second)
		fixture.Equal(t, "while the address rests", "", addressOf("late"))
		time.Sleep(15 * time.Second)
		fixture.Equal(t, "after its rest", "10.8.1.7", addressOf("late"))

		f.Add(4096)
		d = fixture.FollowAsNode(t, f.Server, f.Machines[1], "")
		fixture.Equal(t, "after a node has needed the block", " []", fmt.Sprint(addressOf("a1"), " ", d.Cluster().Blocks))
		f.Stop()
		s.Opts.InstanceNetwork = netip.MustParsePrefix("10.8.0.0/16")
		f.Server = fixture.Open(t, s)
		fixture.SettleDirectory(t, f.Server)
		fixture.Equal(t, "in a larger network", "10.8.255.1", addressOf("a1"))
		f.Stop()
	})
}

// An app that is removed and deployed again gets its previous address, which another project's app doesn't take
// meanwhile.
func TestAppAddresses_ReturnWithTheName(t *testing.T) {
	t.Parallel()
	fixture.WithCluster(t, []int{4096}, func(t *testing.T, f *fixture.Cluster) {
		first := f.DeployAt(t, "shop/db", 0, model.Runtime{}).App
		_, _, err := f.RemoveApp(fixture.Ctx, first.ID)
		fixture.Equal(t, "the error", nil, err)
		f.SettleApps(t)
		other := f.DeployAt(t, "blog/db", 0, model.Runtime{}).App
		fixture.Equal(t, "another project has the address", false, other.Address == first.Address)
		fixture.Equal(t, "the address", first.Address, f.DeployAt(t, "shop/db", 0, model.Runtime{}).App.Address)
	})
}

// Reach examines the name, the filter, the route and the listener, and ends with the first that is broken and its
// cause.
func TestReach_StopsAtTheFirstBrokenLink(t *testing.T) {
	t.Parallel()
	fixture.WithCluster(t, []int{4096}, func(t *testing.T, f *fixture.Cluster) {
		db := f.DeployAt(t, "shop/db", 1, model.Runtime{}).App.Address
		idle := f.DeployAt(t, "shop/idle", 0, model.Runtime{}).App.Address
		f.DeployAt(t, "shop/web", 1, model.Runtime{})
		f.DeployAt(t, "shop/edge", 1, model.Runtime{Networks: []string{"front"}})
		f.DeployAt(t, "blog/web", 1, model.Runtime{})
		f.CloseProject(t, "shop")
		f.SettleApps(t)
		wantLast := func(from, to, want string) {
			t.Helper()
			r, err := f.Traffic.Reach(fixture.Ctx, from, to)
			got := fmt.Sprint(model.CodeOf(err))
			if err == nil {
				got = fmt.Sprint(r.Reachable, " ", *r.Links[len(r.Links)-1])
			}
			for part := range strings.SplitSeq(want, "*") {
				if !strings.Contains(got, part) {
					t.Errorf("%s to %s: %s, want %s", from, to, got, want)
				}
			}
		}
		wantLast("shop/web", "db", "false {NAME UNKNOWN*agent does not answer")
		results := map[model.LinkKind]string{}
		f.AnswerProbesWith(t, results)
		for _, c := range []struct{ from, to, name, route, listeners, want string }{
			{"shop/web", "DB", db, model.ProbeConnected, "", "true {LISTENER OK*port 80"},
			{"shop/web", "nobody:1", "", "", "", "NAME BROKEN*not an app, alias"},
			{"shop/web", "192.0.2.1:1", "", "", "", "NAME UNKNOWN*not examined"},
			{"shop/web", "mail.shop.example:25", "", "", "", "NAME UNKNOWN*not examined"},
			{"shop/web", "db.gone.internal:1", "", "", "", "NAME BROKEN*project gone"},
			{"blog/web", "db:80", "", "", "", "NAME BROKEN*use db.shop.internal"},
			{"shop/edge", "db:80", "", "", "", "NAME BROKEN*share no network"},
			{"shop/web", "db", model.ProbeRefused, "", "", "NAME BROKEN*resolv.conf*restart shop/web"},
			{"shop/web", "db", idle, "", "", "NAME BROKEN*instead of " + db},
			{"shop/edge", db, "", "", "", "FILTER BROKEN*share no network"},
			{"blog/web", "db.shop.internal", db, "", "", "FILTER BROKEN*muster project allow shop blog/web"},
			{"shop/web", "idle:80", idle, "", "", "ROUTE BROKEN*muster why shop/idle"},
			{"shop/web", "db", db, model.ProbeNoAnswer, "", "ROUTE BROKEN*muster doctor on n1"},
			{"shop/web", "db", db, model.ProbeRefused, "0.0.0.0:80", "ROUTE BROKEN*refused"},
			{"shop/web", "db", db, model.ProbeRefused, "127.0.0.1:80", "LISTENER BROKEN*listen on 0.0.0.0:80"},
			{"shop/web", "db", db, model.ProbeRefused, "", "LISTENER BROKEN*no TCP port"},
			{"shop/web", "db:65536", "", "", "", "INVALID"},
			{"shop/web", "http://db", "", "", "", "INVALID"},
			{"shop/idle", "db", "", "", "", "CONFLICT"},
			{"nobody", "db", "", "", "", "NOT_FOUND"},
		} {
			results[model.LinkName] = c.name
			results[model.LinkRoute] = c.route
			results[model.LinkListener] = c.listeners
			wantLast(c.from, c.to, c.want)
		}
	})
}
