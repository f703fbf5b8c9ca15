package external_test

import (
	"testing"
	"testing/synctest"
	"time"

	"github.com/muster-cloud/muster/internal/test/outside"
	"github.com/muster-cloud/muster/model"
	"github.com/muster-cloud/muster/server/core/fixture"
)

// An answer says nothing about the server's own network, so its result waits for no other. A first pass publishes the
// service, and a refusal withdraws it, without any pause after the run.
func TestExternal_AnAnswerIsCommittedAtOnce(t *testing.T) {
	t.Parallel()
	synctest.Test(t, func(t *testing.T) {
		server, hosts := openWithSimulatedHosts(t)
		time.Sleep(time.Second)

		db := register(t, server, tcpCheckedDB(hostA))
		synctest.Wait()
		wantDBEntriesAt(t, server, hostA)

		time.Sleep(time.Minute)
		changed := server.ChangeHub.Changed()
		hosts.Set(outside.Refuses, hostA)
		<-changed
		wantHealth(t, server, db.ID, model.HealthBad)
		wantNoDBEntries(t, server)
		failure := firstCheckResult(server, db.ID)
		fixture.Equal(t, "time from the run to its commit", 0, time.Since(*failure.At))
	})
}
