package external_test

import (
	"testing"
	"testing/synctest"
	"time"

	"github.com/muster-cloud/muster/internal/test/outside"
	"github.com/muster-cloud/muster/model"
	"github.com/muster-cloud/muster/server/core/fixture"
)

// A check can be OK without proof: its last run has failed, but not often enough in a row, or it has not run since an
// edit. The service stays healthy, and lists that check as unconfirmed until a run with the present settings passes.
func TestExternal_ACheckIsConfirmedOnlyByItsLastRunWithItsPresentSettings(t *testing.T) {
	t.Parallel()
	synctest.Test(t, func(t *testing.T) {
		const untilNextRun = checkInterval + time.Second
		server, hosts := openWithSimulatedHosts(t)
		tcp := model.Check{Name: "tcp", Kind: model.TCPCheck, FailAfter: 3}
		ttl := model.Check{Name: "alive", Kind: model.TTLCheck, Interval: time.Hour}
		input := model.RegisterServiceInput{Name: "db", Address: hostA, Port: dbPort, Checks: []model.Check{tcp, ttl}}
		db := register(t, server, input)
		wantHealthyWithUnconfirmed := func(wantChecks []string) {
			t.Helper()
			wantHealth(t, server, db.ID, model.HealthOK)
			fixture.Equal(t, "unconfirmed checks", wantChecks, server.Services.UnconfirmedChecks(db.ID))
		}
		none, onlyTCP := []string{}, []string{"tcp"}
		reportAlive(t, server, db.ID)
		time.Sleep(time.Minute)
		wantHealthyWithUnconfirmed(none)

		// One run fails, which is fewer than FailAfter, and the next one passes.
		hosts.Set(outside.Refuses, hostA)
		time.Sleep(untilNextRun)
		wantHealthyWithUnconfirmed(onlyTCP)
		hosts.Set(outside.Accepts, hostA)
		time.Sleep(untilNextRun)
		wantHealthyWithUnconfirmed(none)

		// The check is edited, and runs only after a delay. A report to the other check does not confirm it.
		tcp.InitialDelay = 10 * time.Minute
		update(t, server, model.UpdateServiceInput{ID: db.ID, Checks: []model.Check{tcp, ttl}})
		wantHealthyWithUnconfirmed(onlyTCP)
		reportAlive(t, server, db.ID)
		wantHealthyWithUnconfirmed(onlyTCP)
		time.Sleep(tcp.InitialDelay)
		wantHealthyWithUnconfirmed(none)
	})
}
