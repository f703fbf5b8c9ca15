package registry_test

import (
	"context"
	"fmt"
	"log/slog"
	"sync"
	"sync/atomic"
	"testing"
	"time"

	"github.com/muster-cloud/muster/internal/test/tier"
	"github.com/muster-cloud/muster/model"
	"github.com/muster-cloud/muster/server/base/state"
	"github.com/muster-cloud/muster/server/base/watch"
	"github.com/muster-cloud/muster/server/registry"
	"github.com/muster-cloud/muster/server/registry/test/fixture"
	"github.com/muster-cloud/muster/server/store"
)

// write commits n changes from a number of callers, and returns how many went
// into a database transaction.
func write(t testing.TB, w *fixture.Server, callers, n int) float64 {
	t.Helper()
	for k := range callers {
		w.Join(t, fmt.Sprintf("n%d", k), 4, 4096)
	}
	before := w.Stats()
	var left atomic.Int64
	left.Store(int64(n))
	var wait sync.WaitGroup
	for k := range callers {
		wait.Go(func() {
			id := fmt.Sprintf("n%d", k)
			for cordon := true; left.Add(-1) >= 0; cordon = !cordon {
				var err error
				if cordon {
					_, _, err = w.Fleet.CordonNode(fixture.Ctx, id, "bench")
				} else {
					_, _, err = w.Fleet.UncordonNode(fixture.Ctx, id)
				}
				if err != nil {
					t.Error(err)
				}
			}
		})
	}
	wait.Wait()
	after := w.Stats()
	return float64(n) / float64(after.Commits-before.Commits)
}

func TestCommit_ManyCallersShareATransaction(t *testing.T) {
	tier.Require(t, tier.Full)
	t.Parallel()
	// A transaction has the callers that got a processor during the previous one. That is 60 on an idle machine, and
	// about 20 on a crowded one.
	if got := write(t, fixture.Open(t, fixture.Setup{}), 64, 6400); got < 8 {
		t.Errorf("%.1f writes a database transaction from 64 callers, want at least 8", got)
	}
}

func BenchmarkRegistry_Write(b *testing.B) {
	for _, c := range []struct {
		name     string
		maxBatch int
	}{{"64Callers", 0}, {"64CallersOneATransaction", 1}} {
		b.Run(c.name, func(b *testing.B) {
			w := fixture.Open(b, fixture.Setup{Opts: registry.Options{MaxBatch: c.maxBatch}})
			b.ResetTimer()
			shared := write(b, w, 64, b.N)
			b.ReportMetric(float64(b.N)/b.Elapsed().Seconds(), "writes/s")
			b.ReportMetric(shared, "writes/tx")
		})
	}
}

func BenchmarkRegistry_Open10kNodes50kInstances(b *testing.B) {
	dir := b.TempDir()
	fixture.Populate(b, dir, 10_000, 50_000)
	b.ResetTimer()
	for b.Loop() {
		st, err := store.Open(context.Background(), store.Options{Dir: dir})
		if err != nil {
			b.Fatal(err)
		}
		r, err := registry.Open(context.Background(), registry.Deps{Store: st, History: st, Hub: watch.New(st, watch.Options{}), Agents: &fixture.Agents{}, Logger: slog.New(slog.DiscardHandler)}, fixture.BigNetwork())
		if err != nil {
			b.Fatal(err)
		}
		if r.View().Instance("i-50000") == nil {
			b.Fatal("the last instance is missing")
		}
		st.Close()
	}
}

func BenchmarkRegistry_Read(b *testing.B) {
	dir := b.TempDir()
	fixture.Populate(b, dir, 10_000, 50_000)
	w := fixture.Open(b, fixture.Setup{Dir: dir, Opts: fixture.BigNetwork()})
	time.Sleep(firstPasses)
	n := w.View().LiveNode("node-77")
	uid := string(n.UID)
	b.Run("InstanceByID", func(b *testing.B) {
		b.ReportAllocs()
		for b.Loop() {
			w.View().Instance("i-4711")
		}
	})
	b.Run("InstancesOfNode", func(b *testing.B) {
		b.ReportAllocs()
		for b.Loop() {
			if _, err := w.Insight.Instances(state.Everything, &model.InstanceFilter{NodeID: &uid}, model.PageInput{}); err != nil {
				b.Fatal(err)
			}
		}
	})
	b.Run("Heartbeat", func(b *testing.B) {
		b.ReportAllocs()
		for b.Loop() {
			if _, err := w.Heartbeats.Heartbeat(fixture.Ctx, model.HeartbeatInput{UID: n.UID, Incarnation: 1}); err != nil {
				b.Fatal(err)
			}
		}
	})
	b.Run("Launch", func(b *testing.B) {
		b.ReportAllocs()
		for b.Loop() {
			w.Launch(b, fixture.Launch(model.Nano))
		}
	})
}
