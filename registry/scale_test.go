package registry_test

import (
	"fmt"
	"maps"
	"sync/atomic"
	"testing"
	"testing/synctest"
	"time"

	"github.com/muster-cloud/muster/model"
	"github.com/muster-cloud/muster/registry"
	"github.com/muster-cloud/muster/registry/store"
)

// rowsRead returns how many rows mutations read in a cluster of so many nodes.
func rowsRead(t *testing.T, nodes int) map[string]int64 {
	t.Helper()
	dir := t.TempDir()
	crowd(t, dir, nodes, nodes)
	read := map[string]int64{}
	synctest.Test(t, func(t *testing.T) { // where the sweeper does not run meanwhile
		var rows atomic.Int64
		w := open(t, setup{dir: dir, opts: bigNetwork(), opened: func(r *registry.Registry) { registry.CountRows(r, &rows) }})
		synctest.Wait()
		n := w.Node("node-1")
		known, err := w.Peers(ctx, n.UID, 1)
		if err != nil {
			t.Fatal(err)
		}
		calls := []string{"registerNode", "peerChanges", "launchInstance"}
		for k, do := range []func(){
			func() { w.join(t, "new", 4, 4096) },
			func() {
				if c, err := w.PeerChanges(ctx, n.UID, 1, known.Tag); err != nil || c.Complete || len(c.Nodes) != 1 {
					t.Errorf("after one node joined: %+v, %v", c, err)
				}
			},
			func() { w.launch(t, launch(model.Nano)) },
		} {
			before := rows.Load()
			do()
			synctest.Wait()
			read[calls[k]] = rows.Load() - before
		}
		time.Sleep(2*time.Minute + 5500*time.Millisecond)
		synctest.Wait()
		if w.Node("node-1").Status == model.Healthy {
			t.Fatal("a silent node is healthy")
		}
		before := rows.Load()
		w.join(t, "later", 4, 4096)
		synctest.Wait()
		read["registerNode among silent nodes"] = rows.Load() - before
		w.stop()
	})
	return read
}

// publishServices adds a published service to each instance of a crowd.
func publishServices(t *testing.T, dir string) {
	t.Helper()
	st, err := store.Open(t.Context(), store.Options{Dir: dir})
	if err != nil {
		t.Fatal(err)
	}
	defer st.Close()
	s, err := st.Load(t.Context())
	if err != nil {
		t.Fatal(err)
	}
	b := &model.Batch{Epoch: s.Epoch, Term: s.Term, From: s.Head.Revision, Tag: "fedcba9876543210"}
	b.Sequences = map[string]int64{model.ServiceSequence: int64(len(s.Instances))}
	change := func(c model.Change) int64 {
		c.Revision, c.Epoch, c.Batch, c.At = s.Head.Revision+int64(len(b.Changes))+1, s.Epoch, b.Tag, s.Instances[0].CreatedAt
		b.Changes = append(b.Changes, &c)
		return c.Revision
	}
	for k, i := range s.Instances {
		o, e := publishedService(k, i.ID)
		e.Origin = s.ClusterUID
		o.Revision = change(model.Change{Kind: model.KindService, ObjectID: string(o.ID), Service: o})
		e.Revision = change(model.Change{Kind: model.KindRegistration, ObjectID: e.ObjectID(), Entry: e})
		b.Services, b.Entries = append(b.Services, o), append(b.Entries, e)
	}
	b.To = s.Head.Revision + int64(len(b.Changes))
	if err := st.Commit(t.Context(), b); err != nil {
		t.Fatal(err)
	}
}

// publishedService returns a healthy service and its entry.
func publishedService(k int, id model.InstanceID) (*model.Service, *model.Entry) {
	port, address := 80, fmt.Sprintf("10.1.%d.%d", k/250, k%250)
	s := &model.Service{
		ID: model.ServiceIDOf(int64(k + 1)), Name: "web", InstanceID: id, Port: port,
		Command: []string{}, EnvNames: []string{}, Env: model.Map{},
		Checks: []model.Check{}, CheckResults: []model.CheckResult{},
		Status: model.ServiceRunning, Health: model.HealthOK, Desired: model.WantRunning, Generation: 1,
		RegisterWhenStable: []model.RegistrationSpec{
			{Cluster: "prod", Protocol: "http", Priority: new(model.DefaultPriority), Address: address},
		},
	}
	e := &model.Entry{
		Registration: model.Registration{
			Cluster: "prod", Protocol: "http", Service: s.Name, Address: address, Port: &port, Priority: model.DefaultPriority,
			Annotations: model.Map{},
		},
		Own: true, Owners: []string{string(s.ID)}, Status: model.EntryRegistered,
	}
	e.Key = model.OwnEntryKey(&e.Registration)
	return s, e
}

// rowsReadForAService returns how many rows are read until the entry of a service that failed is deleted, and until it
// is published again, among so many services.
func rowsReadForAService(t *testing.T, services int) map[string]int64 {
	t.Helper()
	dir := t.TempDir()
	crowd(t, dir, services, services)
	publishServices(t, dir)
	read := map[string]int64{}
	synctest.Test(t, func(t *testing.T) {
		var rows atomic.Int64
		opts := bigNetwork()
		opts.SweepInterval = time.Hour
		w := open(t, setup{dir: dir, opts: opts, feed: &feed{}, opened: func(r *registry.Registry) {
			registry.CountRows(r, &rows)
		}})
		for n := range w.View().LiveNodes() {
			w.beat(t, n)
		}
		wantEntries(t, w, "web", services)
		h := &host{world: w, instance: w.Instance("i-7")}
		h.node = w.View().NodeByUID(h.instance.NodeUID)
		for _, step := range []struct {
			name   string
			health model.ServiceHealth
		}{{"a service that fails", model.HealthBad}, {"a service that recovers", model.HealthOK}} {
			// Usage is sampled a second after each tenth one, and that visits all nodes.
			time.Sleep(time.Until(time.Now().Truncate(10 * time.Second).Add(12 * time.Second)))
			before := rows.Load()
			h.tell(t, model.Running, said(h.Service("svc-7"), model.ServiceRunning, step.health))
			time.Sleep(5 * time.Second)
			synctest.Wait()
			read[step.name] = rows.Load() - before
			if got := w.View().HasEntries("svc-7"); got != (step.health == model.HealthOK) {
				t.Errorf("%s is published: %t", step.name, got)
			}
		}
		w.stop()
	})
	return read
}

func TestScale_CostDoesNotGrowWithTheCluster(t *testing.T) {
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
	t.Parallel()
	const nodes, instances = 100, 5_000
	dir := t.TempDir()
	crowd(t, dir, nodes, instances)
	synctest.Test(t, func(t *testing.T) {
		var rows atomic.Int64
		w := open(t, setup{dir: dir, opts: bigNetwork(), opened: func(r *registry.Registry) { registry.CountRows(r, &rows) }})
		time.Sleep(5500 * time.Millisecond)
		synctest.Wait()
		before := rows.Load()
		time.Sleep(registry.DefaultSweepInterval)
		synctest.Wait()
		if read := rows.Load() - before; read < nodes || read > 10*nodes {
			t.Errorf("a sweep reads %d rows among %d nodes and %d instances", read, nodes, instances)
		}
		w.stop()
	})
}

// firstPasses is how long a benchmark lets the controllers visit all objects after a start.
const firstPasses = 8 * time.Second

// BenchmarkScale times the same calls in a small and in a large cluster.
func BenchmarkScale(b *testing.B) {
	for _, nodes := range []int{100, 10_000} {
		dir := b.TempDir()
		crowd(b, dir, nodes, nodes)
		w := open(b, setup{dir: dir, opts: bigNetwork()})
		time.Sleep(firstPasses)
		n, joined := w.Node("node-1"), 0
		join := func(b *testing.B) {
			joined++
			w.join(b, fmt.Sprintf("new-%d", joined), 4, 4096)
		}
		b.Run(fmt.Sprintf("RegisterNode/%d", nodes), func(b *testing.B) {
			for b.Loop() {
				join(b)
			}
		})
		b.Run(fmt.Sprintf("PeerChanges/%d", nodes), func(b *testing.B) {
			known, err := w.Peers(ctx, n.UID, 1)
			if err != nil {
				b.Fatal(err)
			}
			join(b)
			for b.Loop() {
				if _, err := w.PeerChanges(ctx, n.UID, 1, known.Tag); err != nil {
					b.Fatal(err)
				}
			}
		})
		b.Run(fmt.Sprintf("LaunchInstance/%d", nodes), func(b *testing.B) {
			for b.Loop() {
				w.launch(b, launch(model.Nano))
			}
		})
	}
}
