package registry_test

import (
	"fmt"
	"maps"
	"sync/atomic"
	"testing"
	"testing/synctest"
	"time"

	"github.com/muster-cloud/muster/internal/test/tier"
	"github.com/muster-cloud/muster/model"
	"github.com/muster-cloud/muster/server/base"
	"github.com/muster-cloud/muster/server/registry"
	"github.com/muster-cloud/muster/server/registry/test/fixture"
)

// rowsRead returns how many rows mutations read in a cluster of so many nodes.
func rowsRead(t *testing.T, nodes int) map[string]int64 {
	t.Helper()
	dir := t.TempDir()
	fixture.Populate(t, dir, nodes, nodes)
	read := map[string]int64{}
	synctest.Test(t, func(t *testing.T) { // where the sweeper does not run meanwhile
		var rows atomic.Int64
		w := fixture.Open(t, fixture.Setup{Dir: dir, Opts: fixture.BigNetwork(), Opened: func(r *registry.Registry) { fixture.CountRows(r, &rows) }})
		synctest.Wait()
		n := w.View().LiveNode("node-1")
		known, err := w.Network.Peers(fixture.Ctx, n.UID, 1)
		if err != nil {
			t.Fatal(err)
		}
		calls := []string{"registerNode", "peerChanges", "launchInstance"}
		for k, do := range []func(){
			func() { w.Join(t, "new", 4, 4096) },
			func() {
				if c, err := w.Network.PeerChanges(fixture.Ctx, n.UID, 1, known.Tag); err != nil || c.Complete || len(c.Nodes) != 1 {
					t.Errorf("after one node joined: %+v, %v", c, err)
				}
			},
			func() { w.Launch(t, fixture.Launch(model.Nano)) },
		} {
			before := rows.Load()
			do()
			synctest.Wait()
			read[calls[k]] = rows.Load() - before
		}
		synctest.Sleep(2*time.Minute + 5500*time.Millisecond)
		if w.View().LiveNode("node-1").Status == model.Healthy {
			t.Fatal("a silent node is healthy")
		}
		before := rows.Load()
		w.Join(t, "later", 4, 4096)
		synctest.Wait()
		read["registerNode among silent nodes"] = rows.Load() - before
		w.Stop()
	})
	return read
}

// rowsReadForAService returns how many rows are read until the entry of a service that failed is deleted, and until it
// is published again, among so many services.
func rowsReadForAService(t *testing.T, services int) map[string]int64 {
	t.Helper()
	dir := t.TempDir()
	fixture.Populate(t, dir, services, services)
	fixture.PublishServices(t, dir)
	read := map[string]int64{}
	synctest.Test(t, func(t *testing.T) {
		var rows atomic.Int64
		opts := fixture.BigNetwork()
		opts.SweepInterval = time.Hour
		w := fixture.Open(t, fixture.Setup{Dir: dir, Opts: opts, Feed: &fixture.Feed{}, Opened: func(r *registry.Registry) {
			fixture.CountRows(r, &rows)
		}})
		for n := range w.View().LiveNodes() {
			w.Beat(t, n)
		}
		fixture.WantEntries(t, w, "web", services)
		h := &fixture.Host{Server: w, TheInstance: w.View().Instance("i-7")}
		h.TheNode = w.View().NodeByUID(h.TheInstance.NodeUID)
		for _, step := range []struct {
			name   string
			health model.ServiceHealth
		}{{"a service that fails", model.HealthBad}, {"a service that recovers", model.HealthOK}} {
			// Usage is sampled a second after each tenth one, and that visits all nodes.
			time.Sleep(time.Until(time.Now().Truncate(10 * time.Second).Add(12 * time.Second)))
			before := rows.Load()
			h.ReportStatus(t, model.Running, fixture.ServiceReport(h.Service("svc-7"), model.ServiceRunning, step.health))
			synctest.Sleep(5 * time.Second)
			read[step.name] = rows.Load() - before
			if got := w.View().HasEntries("svc-7"); got != (step.health == model.HealthOK) {
				t.Errorf("%s is published: %t", step.name, got)
			}
		}
		w.Stop()
	})
	return read
}

func TestScale_CostDoesNotGrowWithTheCluster(t *testing.T) {
	tier.Require(t, tier.Full)
	t.Parallel()
	small, large := rowsRead(t, 100), rowsRead(t, manyNodes())
	maps.Copy(small, rowsReadForAService(t, 100))
	maps.Copy(large, rowsReadForAService(t, manyNodes()))
	for name, few := range small {
		t.Logf("%s reads %d rows among 100 nodes, %d among %d", name, few, large[name], manyNodes())
		if few == 0 || large[name]*2 > few*3 {
			t.Errorf("%s reads %d rows among 100 nodes and %d among %d, want at most 1.5 times as many",
				name, few, large[name], manyNodes())
		}
	}
}

// A sweep looks at the instances of those nodes only that may have other conditions.
func TestScale_ASweepReadsNoInstances(t *testing.T) {
	tier.Require(t, tier.Full)
	t.Parallel()
	const nodes, instances = 100, 5_000
	dir := t.TempDir()
	fixture.Populate(t, dir, nodes, instances)
	synctest.Test(t, func(t *testing.T) {
		var rows atomic.Int64
		w := fixture.Open(t, fixture.Setup{Dir: dir, Opts: fixture.BigNetwork(), Opened: func(r *registry.Registry) { fixture.CountRows(r, &rows) }})
		synctest.Sleep(5500 * time.Millisecond)
		before := rows.Load()
		synctest.Sleep(base.DefaultSweepInterval)
		if read := rows.Load() - before; read < nodes || read > 10*nodes {
			t.Errorf("a sweep reads %d rows among %d nodes and %d instances", read, nodes, instances)
		}
		w.Stop()
	})
}

// firstPasses is how long a benchmark lets the controllers visit all objects after a start.
const firstPasses = 8 * time.Second

// BenchmarkScale times the same calls in a small and in a large cluster.
func BenchmarkScale(b *testing.B) {
	for _, nodes := range []int{100, 10_000} {
		dir := b.TempDir()
		fixture.Populate(b, dir, nodes, nodes)
		w := fixture.Open(b, fixture.Setup{Dir: dir, Opts: fixture.BigNetwork()})
		time.Sleep(firstPasses)
		n, joined := w.View().LiveNode("node-1"), 0
		join := func(b *testing.B) {
			joined++
			w.Join(b, fmt.Sprintf("new-%d", joined), 4, 4096)
		}
		b.Run(fmt.Sprintf("RegisterNode/%d", nodes), func(b *testing.B) {
			for b.Loop() {
				join(b)
			}
		})
		b.Run(fmt.Sprintf("PeerChanges/%d", nodes), func(b *testing.B) {
			known, err := w.Network.Peers(fixture.Ctx, n.UID, 1)
			if err != nil {
				b.Fatal(err)
			}
			join(b)
			for b.Loop() {
				if _, err := w.Network.PeerChanges(fixture.Ctx, n.UID, 1, known.Tag); err != nil {
					b.Fatal(err)
				}
			}
		})
		b.Run(fmt.Sprintf("LaunchInstance/%d", nodes), func(b *testing.B) {
			for b.Loop() {
				w.Launch(b, fixture.Launch(model.Nano))
			}
		})
	}
}
