package external_test

import (
	"sync/atomic"
	"testing"
	"testing/synctest"
	"time"

	"github.com/muster-cloud/muster/internal/backup/drill"
	"github.com/muster-cloud/muster/internal/test/outside"
	"github.com/muster-cloud/muster/model"
	"github.com/muster-cloud/muster/server/base/problemcode"
	"github.com/muster-cloud/muster/server/base/state"
	"github.com/muster-cloud/muster/server/core/fixture"
)

// The failure of a redirect's target, such as a load balancer, must not withdraw the services behind it. So the check
// of a published service passes on a redirect, with a warning. That of an unpublished service follows the redirect.
func TestExternal_FollowsRedirectsOnlyWhileItIsNotPublished(t *testing.T) {
	t.Parallel()
	synctest.Test(t, func(t *testing.T) {
		server, hosts := openWithSimulatedHosts(t)
		// A redirects to B, which is broken.
		hosts.Answer(hostA, httpAnswer("302 Found", "Location: http://shop.example/"))
		hosts.Resolve("shop.example", hostB)
		hosts.Answer(hostB, httpAnswer("502 Bad Gateway"))

		// A service is published by default. Its check connects only to A.
		db := register(t, server, dbWithCheck(hostA, model.Check{Kind: model.HTTPCheck}))
		time.Sleep(time.Second)
		wantDBEntriesAt(t, server, hostA)
		fixture.Equal(t, "connections", 1, hosts.Dials.Load())
		fixture.Equal(t, "warnings", []string{model.WarnRedirectUnchecked}, warningCodes(server, db.ID))
		wantNoProblems(t, server)

		// Unpublished, its check follows the redirect, and gets the error of B.
		update(t, server, model.UpdateServiceInput{ID: "db", RegisterWhenStable: noEntries()})
		time.Sleep(checkInterval)
		wantHealth(t, server, db.ID, model.HealthBad)

		update(t, server, model.UpdateServiceInput{ID: "db", ResetEntries: true}) // publishes it again
		time.Sleep(time.Second)
		wantDBEntriesAt(t, server, hostA)
	})
}

// A new service may still be starting, so its first failures are excused, but for at most ten seconds, however long its
// interval is. During that first interval the server keeps retrying, and does not remove the service.
func TestExternal_AnHourlyCheckFailsAndRecoversWithinItsFirstHour(t *testing.T) {
	t.Parallel()
	synctest.Test(t, func(t *testing.T) {
		const longestExcuse = 10 * time.Second
		server, hosts := openWithSimulatedHosts(t)
		hosts.Answer(hostA, httpAnswer("502 Bad Gateway"))
		input := dbWithCheck(hostA, model.Check{Kind: model.HTTPCheck, Interval: time.Hour})
		input.RemoveAfter = time.Minute
		db := register(t, server, input)

		time.Sleep(longestExcuse / 2)
		wantHealth(t, server, db.ID, model.HealthUnknown)
		time.Sleep(longestExcuse / 2)
		wantHealth(t, server, db.ID, model.HealthBad)

		time.Sleep(3 * input.RemoveAfter) // the service fails all that time, but must not be removed
		hosts.Answer(hostA, httpAnswer("200 OK"))
		time.Sleep(3 * time.Minute) // the pauses between the retries double
		wantHealth(t, server, db.ID, model.HealthOK)
	})
}

// An edited check keeps its status, but no longer shows the run with its old settings. It runs at once, and not only
// after its interval.
func TestExternal_AnEditedCheckKeepsItsStatusAndRunsAtOnce(t *testing.T) {
	t.Parallel()
	synctest.Test(t, func(t *testing.T) {
		server, hosts := openWithSimulatedHosts(t)
		hosts.Answer(hostA, httpAnswer("200 OK"))
		hourly := model.Check{Name: "c", Kind: model.HTTPCheck, Interval: time.Hour}
		db := register(t, server, dbWithCheck(hostA, hourly))
		time.Sleep(time.Second)
		wantHealth(t, server, db.ID, model.HealthOK)
		hosts.Set(outside.Silent, hostA) // the next run will time out, which shows when it has begun

		hourly.Path = "/other"
		update(t, server, model.UpdateServiceInput{ID: "db", Checks: []model.Check{hourly}})

		result := firstCheckResult(server, db.ID)
		fixture.Equal(t, "status", model.CheckOK, result.Status)
		fixture.Equal(t, "output", "", result.Output)
		fixture.Equal(t, "time of the last run", nil, result.At)
		time.Sleep(checkTimeout + time.Second)
		wantHealth(t, server, db.ID, model.HealthBad)
	})
}

// Failures in the start period do not count. The first one after it does, without waiting for the interval.
func TestExternal_AStartPeriodExcusesFailures(t *testing.T) {
	t.Parallel()
	synctest.Test(t, func(t *testing.T) {
		const startPeriod = time.Minute
		server, hosts := openWithSimulatedHosts(t)
		hosts.Set(outside.Refuses, hostA)
		check := model.Check{Kind: model.TCPCheck, Interval: time.Hour, StartPeriod: startPeriod}
		db := register(t, server, dbWithCheck(hostA, check))

		time.Sleep(startPeriod - time.Second)
		wantHealth(t, server, db.ID, model.HealthUnknown)

		time.Sleep(12 * time.Second) // a few retries
		wantHealth(t, server, db.ID, model.HealthBad)
	})
}

// A check that only warns, here of a port that does not speak TLS, raises a problem. The service stays in the feed, and
// has no outage.
func TestExternal_AWarningWithdrawsNothing(t *testing.T) {
	t.Parallel()
	synctest.Test(t, func(t *testing.T) {
		server, hosts := openWithSimulatedHosts(t)
		hosts.Answer(hostA, "220 ready\r\n") // a greeting in plain text

		db := register(t, server, dbWithCheck(hostA, model.Check{Kind: model.TCPCheck, TLS: true}))
		time.Sleep(time.Minute)

		wantProblems(t, server, problemcode.CheckWarning)
		fixture.Equal(t, "cause of the warning", model.CauseHandshake, firstCheckResult(server, db.ID).WarningCause)
		wantDBEntriesAt(t, server, hostA)
		fixture.Equal(t, "outages", 0, len(fixture.UptimeOf(t, server, "db").Outages))
	})
}

// The server accepts a check that misleads or harms, but warns of it. A TCP check ignores Body, and MySQL blocks a host
// that often connects without logging in.
func TestExternal_WarnsOfChecksThatMisleadOrHarm(t *testing.T) {
	t.Parallel()
	synctest.Test(t, func(t *testing.T) {
		const mySQLPort = 3306
		server, _ := openWithSimulatedHosts(t)

		db := register(t, server, dbWithCheck(hostA, model.Check{Kind: model.TCPCheck, Port: mySQLPort, Body: "PONG"}))

		want := []string{model.WarnCheckKeyIgnored, model.WarnCheckBlocked}
		fixture.Equal(t, "warnings", want, warningCodes(server, db.ID))
	})
}

// Each run that gets an answer has a response time. The server keeps those in memory for a day, and never stores them.
func TestExternal_KeepsResponseTimesOnlyInMemory(t *testing.T) {
	t.Parallel()
	synctest.Test(t, func(t *testing.T) {
		const answeredRuns = 6
		server, hosts := openWithSimulatedHosts(t)
		db := register(t, server, tcpCheckedDB(hostA))
		time.Sleep(answeredRuns*checkInterval - time.Millisecond) // until just before the seventh run

		hosts.Set(outside.Silent, hostA)
		time.Sleep(time.Minute) // these runs time out, and add no response times
		times, err := server.Services.ResponseTimes(server.Service(db.ID), 10*time.Minute)
		fixture.NoError(t, err)
		fixture.Equal(t, "response times in the last ten minutes", answeredRuns, len(times[0].Points))
		fixture.Equal(t, "response time of a run without an answer", nil, firstCheckResult(server, db.ID).Duration)

		hosts.Set(outside.Accepts, hostA)
		time.Sleep(2 * checkInterval)
		wantHealth(t, server, db.ID, model.HealthOK)
		if firstCheckResult(server, db.ID).Duration == nil {
			t.Error("the API shows no response time for a run with an answer")
		}
		stored := server.Service(db.ID).CheckResults[0]
		fixture.Equal(t, "stored response time", nil, stored.Duration)

		_, err = server.Services.ResponseTimes(server.Service(db.ID), 25*time.Hour) // more than the day that is kept
		fixture.WantCode(t, err, model.Invalid)
	})
}

// If the server loses its permission to ping, it refuses new ping checks, and raises one problem of its own. The
// services that it has pinged stay in the feed and can be updated, but the unchecked time does not count as uptime.
func TestExternal_AServerThatMayNotPingBlamesNoService(t *testing.T) {
	t.Parallel()
	synctest.Test(t, func(t *testing.T) {
		var isPingDenied atomic.Bool
		server := fixture.Open(t, fixture.Setup{Opened: fixture.Pinging(&outside.Hosts{}, &isPingDenied)})
		ping := model.Check{Kind: model.PingCheck}
		dbA := register(t, server, dbWithCheck(hostA, ping))
		register(t, server, dbWithCheck(hostB, ping))
		const checkedFor = time.Minute
		time.Sleep(checkedFor)
		wantDBEntriesAt(t, server, hostA, hostB)

		isPingDenied.Store(true)
		_, _, err := server.RegisterService(fixture.Ctx, dbWithCheck(hostC, ping))
		fixture.WantText(t, err, "ping_group_range") // the setting of the kernel that permits pings
		// Any update must still succeed.
		update(t, server, model.UpdateServiceInput{ID: dbA.ID, StableFor: new(time.Second)})
		time.Sleep(3 * time.Minute)

		wantDBEntriesAt(t, server, hostA, hostB)
		wantProblems(t, server, problemcode.ServerCannotPing)
		if up := fixture.UptimeOf(t, server, "db").Up; up > checkedFor+2*checkInterval {
			t.Errorf("uptime = %s, although db was checked only for %s", up, checkedFor)
		}
	})
}

// A server without free descriptors learns nothing about a service. So a healthy service stays in the feed, a failed
// one stays out of it, and the server raises a problem of its own until its checks run again.
func TestExternal_AServerWithoutDescriptorsChangesNoHealth(t *testing.T) {
	t.Parallel()
	synctest.Test(t, func(t *testing.T) {
		server, hosts := openWithSimulatedHosts(t)
		hosts.Set(outside.Refuses, hostB)
		register(t, server, tcpCheckedDB(hostA))
		register(t, server, tcpCheckedDB(hostB))
		time.Sleep(time.Minute)
		wantDBEntriesAt(t, server, hostA)

		hosts.Set(outside.OutOfFiles, hostA, hostB)
		time.Sleep(3 * time.Minute)

		wantDBEntriesAt(t, server, hostA)
		worst := server.Insight.WhyCluster(fixture.Ctx).Problems[0]
		fixture.Equal(t, "worst problem", problemcode.ServerOutOfFiles, worst.Code)
		fixture.Equal(t, "its severity", model.SeverityCritical, worst.Severity)

		hosts.Set(outside.Accepts, hostA, hostB)
		time.Sleep(3 * time.Minute)

		wantDBEntriesAt(t, server, hostA, hostB)
		wantNoProblems(t, server)
	})
}

// A write for each run would keep the disk busy for ever. So neither runs nor reports commit anything while every
// status stays. A restart commits nothing either: the stored results hold, and a TTL counts from the server's start.
func TestExternal_WritesNothingWhileNothingChanges(t *testing.T) {
	t.Parallel()
	synctest.Test(t, func(t *testing.T) {
		setup, hosts := setupWithSimulatedHosts(t)
		server := fixture.Open(t, setup)
		// A always passes its check, B always fails it, and C reports to a TTL check.
		hosts.Set(outside.Refuses, hostB)
		register(t, server, tcpCheckedDB(hostA))
		register(t, server, tcpCheckedDB(hostB))
		lease := register(t, server, leasedDB(hostC))
		keepLeaseAliveForAMinute := func() {
			t.Helper()
			for range 3 {
				reportAlive(t, server, lease.ID)
				time.Sleep(20 * time.Second)
				wantDBEntriesAt(t, server, hostA, hostC)
			}
		}
		keepLeaseAliveForAMinute() // every check has found its status
		commitsBefore, dialsBefore, headBefore := server.Stats().Commits, hosts.Dials.Load(), server.View().Head()

		keepLeaseAliveForAMinute()
		fixture.Equal(t, "commits", commitsBefore, server.Stats().Commits)
		const wantRuns = int64(2 * time.Minute / checkInterval) // two TCP checks, for a minute
		if runs := hosts.Dials.Load() - dialsBefore; runs < wantRuns-1 || runs > wantRuns+1 {
			t.Errorf("the checks ran %d times, want about %d", runs, wantRuns)
		}

		restartAfterDowntime(t, server, setup, time.Hour)
		time.Sleep(leaseTTL - time.Second)
		wantDBEntriesAt(t, server, hostA, hostC)
		fixture.Equal(t, "last change after the restart", headBefore, server.View().Head())
		time.Sleep(2 * time.Second) // the TTL expires
		wantDBEntriesAt(t, server, hostA)
	})
}

// A drill restores a backup beside the real cluster. Its services belong to that cluster, so it connects to none.
func TestExternal_ADrillChecksNothing(t *testing.T) {
	t.Parallel()
	synctest.Test(t, func(t *testing.T) {
		server, hosts := openWithSimulatedHosts(t)
		markAsDrill(t, server)

		register(t, server, tcpCheckedDB(hostA))
		time.Sleep(2 * checkInterval)

		wantNoDBEntries(t, server)
		fixture.Equal(t, "connections", 0, hosts.Dials.Load())
	})
}

// markAsDrill stores the mark that the restore for a drill leaves in the database.
func markAsDrill(t *testing.T, server *fixture.Server) {
	t.Helper()
	fixture.Commit(t, server.ControlPlane, func(_ state.View, w *state.Writes) error {
		return state.Kind[drill.Mark](model.KindSetting).Put(w, drill.Key, &drill.Mark{}, nil, "")
	})
}
