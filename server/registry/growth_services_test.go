package registry_test

import (
	"fmt"
	"sync/atomic"
	"testing"
	"testing/synctest"
	"time"

	"github.com/muster-cloud/muster/internal/test/outside"
	"github.com/muster-cloud/muster/internal/test/tier"
	"github.com/muster-cloud/muster/model"
	"github.com/muster-cloud/muster/server/base/state"
	"github.com/muster-cloud/muster/server/externalcheck"
	"github.com/muster-cloud/muster/server/registry"
	"github.com/muster-cloud/muster/server/registry/test/fixture"
)

// openWithChecks opens a server that checks external services in a simulated network, and counts the rows it reads.
func openWithChecks(t testing.TB, dir string, rows *atomic.Int64) *fixture.Server {
	return fixture.Open(t, fixture.Setup{Dir: dir, Opened: func(r *registry.Registry) {
		r.NewChecker = externalcheck.Network(new(outside.Hosts).Dial).NewChecker
		fixture.CountRows(r, rows)
	}})
}

func registerExternal(t *testing.T, w *fixture.Server, number int, check model.Check) model.ServiceID {
	t.Helper()
	service, _, err := w.RegisterService(fixture.Ctx, model.RegisterServiceInput{
		Name:    fmt.Sprint("api", number),
		Address: "192.0.2.1",
		Port:    80,
		Checks:  []model.Check{check},
	})
	if err != nil {
		t.Fatal(err)
	}
	return service.ID
}

func TestGrowth_WaitingTTLChecksAreNotVisited(t *testing.T) {
	tier.Require(t, tier.Full)
	t.Parallel()
	synctest.Test(t, func(t *testing.T) {
		var rows atomic.Int64
		w := openWithChecks(t, t.TempDir(), &rows)
		defer w.Stop()
		count := 0
		register := func() {
			count++
			registerExternal(t, w, count, model.Check{Name: "alive", Kind: model.TTLCheck, Interval: time.Hour})
		}
		wait := func() { time.Sleep(2 * time.Second) }
		rowsOf := func(work func()) int64 {
			synctest.Sleep(5 * time.Second)
			before := rows.Load()
			work()
			synctest.Wait()
			return rows.Load() - before
		}
		registering, waiting := rowsOf(register), rowsOf(wait)
		const others = 50
		for range others {
			register()
		}
		if more := rowsOf(register) - registering; more >= others/2 {
			t.Errorf("a registration reads %d more rows among %d more services", more, others)
		}
		if more := rowsOf(wait) - waiting; more >= others/2 {
			t.Errorf("an idle server reads %d more rows among %d more services", more, others)
		}
	})
}

func TestExternalLoad_FollowsChangesAndRestarts(t *testing.T) {
	t.Parallel()
	synctest.Test(t, func(t *testing.T) {
		dir := t.TempDir()
		w := openWithChecks(t, dir, new(atomic.Int64))
		defer func() { w.Stop() }()
		wantLoad := func(services, checks int64) {
			t.Helper()
			var got state.ExternalLoad
			fixture.Commit(t, w.Registry, func(v state.View, _ *state.Writes) error {
				got = state.ExternalLoadAfter(v, nil, nil)
				return nil
			})
			fixture.Equal(t, "load", state.ExternalLoad{Services: services, Checks: checks * state.CheckLoadUnit}, got)
		}
		every := func(interval time.Duration) model.Check {
			return model.Check{Name: "tcp", Kind: model.TCPCheck, Interval: interval}
		}
		fast, slow := registerExternal(t, w, 1, every(time.Second)), registerExternal(t, w, 2, every(time.Hour))
		registerExternal(t, w, 3, model.Check{Name: "alive", Kind: model.TTLCheck})
		wantLoad(3, 11)
		update := model.UpdateServiceInput{ID: fast, Checks: []model.Check{every(2 * time.Second)}}
		if _, _, err := w.UpdateService(fixture.Ctx, update); err != nil {
			t.Fatal(err)
		}
		wantLoad(3, 6)
		if _, _, err := w.RemoveService(fixture.Ctx, slow); err != nil {
			t.Fatal(err)
		}
		wantLoad(2, 5)
		w.Stop()
		w = openWithChecks(t, dir, new(atomic.Int64))
		wantLoad(2, 5)
	})
}
