package registry_test

import (
	"fmt"
	"maps"
	"runtime"
	"slices"
	"strings"
	"sync/atomic"
	"testing"
	"testing/synctest"
	"time"

	"github.com/muster-cloud/muster/internal/test/load"
	"github.com/muster-cloud/muster/internal/test/tier"
	"github.com/muster-cloud/muster/model"
	"github.com/muster-cloud/muster/server/base/state"
	"github.com/muster-cloud/muster/server/registry"
	"github.com/muster-cloud/muster/server/registry/test/fixture"
	"github.com/muster-cloud/muster/server/store"
)

// addEntries gives a crowd services of ten entries, one for each node.
func addEntries(t testing.TB, dir string, nodes int) {
	st, err := store.Open(t.Context(), store.Options{Dir: dir})
	if err != nil {
		t.Fatal(err)
	}
	defer st.Close()
	s, err := st.Load(t.Context())
	if err != nil {
		t.Fatal(err)
	}
	b := &model.Batch{Epoch: s.Epoch, Term: s.Term, From: s.Head.Revision, To: s.Head.Revision, Tag: "fedcba9876543210"}
	for k := range nodes * 10 {
		b.To++
		e := &model.Entry{
			Registration: grownEntry(fmt.Sprint("service", k/10), k).Registration(), Own: true, Origin: s.ClusterUID,
			Owners: []string{model.ManualOwner}, Status: model.EntryRegistered, Revision: b.To,
		}
		e.Key, e.Annotations = model.OwnEntryKey(&e.Registration), model.Map{}
		b.Entries = append(b.Entries, e)
		b.Changes = append(b.Changes, &model.Change{
			Revision: b.To, At: s.Nodes[0].RegisteredAt, Kind: model.KindRegistration, ObjectID: e.ObjectID(), Entry: e,
		})
	}
	if err := st.Commit(t.Context(), b); err != nil {
		t.Fatal(err)
	}
}

func grownEntry(service string, k int) *model.RegisterInput {
	return &model.RegisterInput{
		Cluster: "prod", Protocol: "http", Service: service, Address: fmt.Sprintf("10.%d.%d.%d", k>>16, k>>8&255, k&255),
	}
}

// grown opens a cluster of so many nodes, each with an instance and ten entries. It returns its frequent operations.
func grown(t testing.TB, nodes int, s fixture.Setup) (*fixture.Server, map[string]func() error) {
	s.Dir, s.Feed, s.Opts = t.TempDir(), &fixture.Feed{Forgets: true}, fixture.BigNetwork()
	s.Opts.SweepInterval, s.Opts.FlushInterval = time.Hour, time.Hour // their cost is that of the time that passes
	fixture.Populate(t, s.Dir, nodes, nodes)
	addEntries(t, s.Dir, nodes)
	w := fixture.Open(t, s)
	n, i, k := w.View().LiveNode("node-1"), w.View().Instance("i-2"), 0
	next := func() int { k++; return k }
	report := func() error {
		sequence, epoch := int64(next()), w.Insight.ServerInfo().Epoch
		_, _, err := w.NodeSync.ReportInstances(fixture.Ctx, model.ReportInstancesInput{
			UID: n.UID, Incarnation: 1, Sequence: sequence, Epoch: epoch,
			Instances: []model.InstanceReportInput{{Machine: i.Machine, Epoch: epoch, ID: i.ID, Generation: 1, Status: model.Running, PID: new(int(sequence))}},
		})
		return err
	}
	if err := report(); err != nil {
		t.Fatal(err)
	}
	return w, map[string]func() error{
		"heartbeat": func() error {
			_, err := w.Heartbeats.Heartbeat(fixture.Ctx, model.HeartbeatInput{UID: n.UID, Incarnation: 1, Usage: &model.UsageInput{}})
			return err
		},
		"assignments": func() error { _, err := w.NodeSync.Assignments(fixture.Ctx, n.UID, 1); return err },
		"lookUp": func() error {
			found, err := w.Discovery.Registrations(model.RegistrationFilter{Service: fmt.Sprint("service", next()%100)}, false)
			if err == nil && len(found.Entries) != 10 {
				err = fmt.Errorf("%d entries", len(found.Entries))
			}
			return err
		},
		"registerAndDeregister": func() error {
			in := grownEntry("new", next())
			_, _, err := w.Discovery.Register(fixture.Ctx, *in)
			if err == nil {
				_, _, err = w.Discovery.Deregister(fixture.Ctx, model.DeregisterInput{Cluster: in.Cluster, Protocol: in.Protocol, Service: in.Service, Address: in.Address})
			}
			return err
		},
		"report": report,
		"launchAndTerminate": func() error {
			launched, _, err := w.Fleet.LaunchInstance(fixture.Ctx, fixture.Launch(model.Nano))
			if err == nil {
				_, _, err = w.Fleet.TerminateInstance(fixture.Ctx, launched.ID)
			}
			return err
		},
		"registerNode": func() error {
			_, err := w.NodeSync.RegisterNode(fixture.Ctx, fixture.NodeInput(fmt.Sprint("new-", next()), 4, 4096))
			return err
		},
		"pageOfNodes": func() error { _, err := w.Insight.Nodes(state.Everything, nil, model.PageInput{}); return err },
	}
}

// sizedCluster opens a cluster of some size, and returns its operations.
type sizedCluster func(testing.TB, int, fixture.Setup) (*fixture.Server, map[string]func() error)

// costs returns the rows that each operation reads and its allocations, with the background work that it causes.
func costs(t *testing.T, cluster sizedCluster, size int, times int64) map[string]int64 {
	// With several processors, chance decides how many commits one pass of a controller finds, and so how many it makes.
	defer runtime.GOMAXPROCS(runtime.GOMAXPROCS(1))
	all := map[string]int64{}
	synctest.Test(t, func(t *testing.T) {
		var rows atomic.Int64
		w, operations := cluster(t, size, fixture.Setup{Opened: func(r *registry.Registry) { fixture.CountRows(r, &rows) }})
		defer w.Stop()
		for _, name := range slices.Sorted(maps.Keys(operations)) {
			repeat := func(n int64) {
				for range n {
					if err := operations[name](); err != nil {
						t.Fatal(name, err)
					}
					synctest.Sleep(50 * time.Millisecond)
				}
			}
			repeat(2)
			var before, after runtime.MemStats
			runtime.ReadMemStats(&before)
			read := rows.Load()
			repeat(times)
			runtime.ReadMemStats(&after)
			all[name+" rows"], all[name+" allocations"] = (rows.Load()-read)/times, int64(after.Mallocs-before.Mallocs)/times
		}
	})
	return all
}

// manyNodes returns the size of the cluster that is compared with one of 100 nodes.
func manyNodes() int { return load.Size(1000, 10_000) }

func TestGrowth_NoOperationCostsMoreInALargeCluster(t *testing.T) {
	tier.Require(t, tier.Full)
	compareCosts(t, grown, manyNodes(), 20)
}

func compareCosts(t *testing.T, cluster sizedCluster, size int, times int64) {
	small, large := costs(t, cluster, 100, times), costs(t, cluster, size, times)
	for _, name := range slices.Sorted(maps.Keys(small)) {
		t.Logf("%s: %d among 100, %d among %d", name, small[name], large[name], size)
		if large[name]*2 > small[name]*3 {
			t.Errorf("%s has grown by more than 1.5 times", name)
		}
		noise := small[name] / 100 // the order in which controllers wake changes their work by that much
		if strings.HasSuffix(name, " rows") && large[name]-small[name]-noise >= int64(size-100) {
			t.Errorf("%s has grown as by a walk over all objects", name)
		}
	}
}

// BenchmarkGrowth times each operation in three sizes of cluster.
func BenchmarkGrowth(b *testing.B) {
	for _, nodes := range []int{100, 1000, 10_000} {
		w, operations := grown(b, nodes, fixture.Setup{})
		time.Sleep(2 * time.Second) // for the first publication of all entries
		for _, name := range slices.Sorted(maps.Keys(operations)) {
			b.Run(fmt.Sprint(name, "/", nodes), func(b *testing.B) {
				for b.Loop() {
					if err := operations[name](); err != nil {
						b.Fatal(err)
					}
				}
			})
		}
		w.Stop()
	}
}

func TestGrowth_AHeartbeatDoesNotVisitInstances(t *testing.T) {
	tier.Require(t, tier.Full)
	t.Parallel()
	synctest.Test(t, func(t *testing.T) {
		var rows atomic.Int64
		w := fixture.Open(t, fixture.Setup{Opened: func(r *registry.Registry) { fixture.CountRows(r, &rows) }})
		defer w.Stop()
		n := w.Join(t, "n1", 64, 65536)
		read := func() int64 {
			synctest.Wait()
			before := rows.Load()
			w.Beat(t, n)
			return rows.Load() - before
		}
		read()
		empty := read()
		for range 50 {
			w.Launch(t, fixture.Launch(model.Nano))
		}
		if full := read(); full != empty {
			t.Errorf("a heartbeat reads %d rows on an empty node, and %d with 50 instances", empty, full)
		}
	})
}
