package external_test

import (
	"testing"
	"testing/synctest"
	"time"

	"github.com/muster-cloud/muster/internal/test/outside"
	"github.com/muster-cloud/muster/model"
	"github.com/muster-cloud/muster/server/core/fixture"
)

// outageDurations returns how long each outage of the name db has lasted, the latest first, rounded to ten seconds.
func outageDurations(t *testing.T, server *fixture.Server) (durations []time.Duration) {
	t.Helper()
	for _, outage := range fixture.UptimeOf(t, server, "db").Outages {
		durations = append(durations, outage.Duration.Round(10*time.Second))
	}
	return durations
}

// A check with FailAfter 3 turns CRITICAL only at its third failure. Fewer failures are no outage, but an outage counts
// from the first of them. It never reaches back into a time when another service of that name worked.
func TestUptime_AnOutageBeginsWithItsFirstFailedRun(t *testing.T) {
	t.Parallel()
	synctest.Test(t, func(t *testing.T) {
		server, hosts := openWithSimulatedHosts(t)
		everyMinute := model.Check{Kind: model.TCPCheck, Interval: time.Minute, FailAfter: 3}
		register(t, server, dbWithCheck(hostA, everyMinute))
		time.Sleep(30 * time.Second) // from here on, each change lies between two runs

		// Two runs fail.
		hosts.Set(outside.Refuses, hostA)
		time.Sleep(2 * time.Minute)
		hosts.Set(outside.Accepts, hostA)
		time.Sleep(time.Minute)
		fixture.Equal(t, "outages", nil, outageDurations(t, server))

		// Five runs fail.
		hosts.Set(outside.Refuses, hostA)
		time.Sleep(5 * time.Minute)
		hosts.Set(outside.Accepts, hostA)
		time.Sleep(time.Minute)
		fixture.Equal(t, "outages", []time.Duration{5 * time.Minute}, outageDurations(t, server))

		// A fails for good, but the name is down only during a minute of maintenance of B.
		dbB := register(t, server, dbWithCheck(hostB, everyMinute))
		hosts.Set(outside.Refuses, hostA)
		time.Sleep(4 * time.Minute)
		setMaintenance(t, server, model.SetMaintenanceInput{ServiceID: dbB.ID, Duration: new(time.Minute)})
		time.Sleep(2 * time.Minute)
		latestFirst := []time.Duration{time.Minute, 5 * time.Minute}
		fixture.Equal(t, "outages", latestFirst, outageDurations(t, server))
	})
}
