package uptime_test

import (
	"bytes"
	"fmt"
	"math/rand/v2"
	"testing"
	"time"

	"github.com/muster-cloud/muster/internal/test/tier"
	"github.com/muster-cloud/muster/model"
	"github.com/muster-cloud/muster/server/registry/test/fixture"
	"github.com/muster-cloud/muster/server/registry/test/healthtest"
)

// For a hundred days, an external service db and an app web go through every kind of incident, with pauses of random
// length between them. The test notes the true status of both for each second. In the end, the totals, the days and the
// outages that the server reports must match those notes exactly.
func TestUptime_AHundredDays(t *testing.T) {
	tier.Require(t, tier.Full)
	withCluster(t, func(t *testing.T, cluster *testCluster) {
		const replicas = 1
		cluster.Runs(fixture.WebApp(replicas)) // deploys web, and waits until it runs
		registerHealthyDB(t, cluster, firstAddress)
		began := time.Now()
		// These are the test's notes. The server judges health at each full second, and avoidNextFullSecond keeps that
		// moment from falling between a change and its note.
		db, web := newTrueHistory(up), newTrueHistory(up)
		random := rand.New(rand.NewPCG(1, 2))

		// A pause lets up to 36 hours pass without a change. In one of three pauses, no server runs.
		pause := func() {
			const longestPause = 36 * time.Hour
			avoidNextFullSecond()
			cluster.Advance(3 * time.Second)
			length := time.Duration(1+random.IntN(int(longestPause.Seconds()))) * time.Second
			if isServerDown := random.IntN(3) == 0; isServerDown {
				db.noteServerDowntime(length)
				web.noteServerDowntime(length)
				cluster.RestartAfter(length)
			} else {
				skipObservedTime(cluster, length)
			}
			cluster.Advance(3 * time.Second)
		}
		failDB := func() {
			avoidNextFullSecond()
			reportDB(t, cluster, firstAddress, model.CheckCritical)
			db.note(down)
		}
		recoverDB := func() {
			reportDB(t, cluster, firstAddress, model.CheckOK)
			db.note(up)
		}

		longOutage := func() {
			failDB()
			pause()
			recoverDB()
		}
		flappingAfterAnOutage := func() {
			failDB()
			cluster.Advance(5 * time.Second)
			recoverDB()
			for range 30 { // more outages than the server lists for a day
				cluster.Advance(time.Second)
				failDB()
				cluster.Advance(time.Second)
				recoverDB()
			}
		}
		maintenanceEndsAnOutage := func() {
			failDB()
			cluster.Advance(4 * time.Second)
			healthtest.Maintain(t, cluster.Server, model.SetMaintenanceInput{ServiceID: "db"})
			db.note(idle) // neither up nor down
			pause()
			healthtest.Maintain(t, cluster.Server, model.SetMaintenanceInput{ServiceID: "db", End: true})
			recoverDB()
		}
		oneOfTwoDBsFails := func() { // no outage
			registerHealthyDB(t, cluster, secondAddress)
			reportDB(t, cluster, secondAddress, model.CheckCritical)
			cluster.Advance(5 * time.Second)
			_, _, err := cluster.RemoveService(fixture.Ctx, "db@"+secondAddress)
			fixture.NoError(t, err)
		}
		dbIsRemovedForAWhile := func() {
			_, _, err := cluster.RemoveService(fixture.Ctx, "db")
			fixture.NoError(t, err)
			db.note(removed)
			pause()
			registerHealthyDB(t, cluster, firstAddress)
			db.note(up)
		}
		webIsUpdated := func() { // no outage
			cluster.Runs(model.DeployAppInput{Env: model.Map{"VERSION": fmt.Sprint(random.Int())}})
		}
		webIsUnhealthy := func() {
			web.note(down)
			reportReplicasUnhealthyFor(cluster, 7*time.Second)
			web.note(up)
		}

		incidents := []func(){
			longOutage, flappingAfterAnOutage, maintenanceEndsAnOutage, oneOfTwoDBsFails, dbIsRemovedForAWhile,
			webIsUpdated, webIsUnhealthy,
		}
		for k := 0; time.Since(began) < 100*day; k++ {
			pause()
			incidents[k%len(incidents)]()
		}
		cluster.Advance(3 * time.Second) // the server sees the end of the last incident

		wantUptimeToMatch(t, cluster.Server, "db", db)
		wantUptimeToMatch(t, cluster.Server, "web", web)
	})
}

// reportReplicasUnhealthyFor lets time pass in which the node reports all its services as unhealthy.
func reportReplicasUnhealthyFor(cluster *testCluster, duration time.Duration) {
	cluster.Alter = func(_ *model.Node, report *model.InstanceReportInput) {
		for k := range report.Services {
			report.Services[k].Health = model.HealthBad
		}
	}
	cluster.Advance(duration)
	cluster.Alter = nil
}

// nextFullSecond returns when the server sees what the test has just done.
func nextFullSecond() time.Time { return time.Now().UTC().Truncate(time.Second).Add(time.Second) }

// avoidNextFullSecond waits if a full second is near. Each mutation waits a moment for the feed, so the server could
// otherwise judge between the next two.
func avoidNextFullSecond() {
	const margin = 300 * time.Millisecond
	if time.Until(nextFullSecond()) < margin {
		time.Sleep(2 * margin)
	}
}

// status is the state of a group of services in one second.
type status = byte

const (
	up status = iota
	down
	idle
	removed
	unobserved // no server runs
)

// trueHistory is the test's own record of a group.
type trueHistory struct {
	start   time.Time
	seconds []status // one for each second since start
	present status
	outages []model.Outage
}

func newTrueHistory(first status) *trueHistory {
	return &trueHistory{start: nextFullSecond(), present: first}
}

// extend gives a status to all seconds from the end of the record until a time.
func (h *trueHistory) extend(until time.Time, with status) {
	if missing := int(until.Sub(h.start)/time.Second) - len(h.seconds); missing > 0 {
		h.seconds = append(h.seconds, bytes.Repeat([]status{with}, missing)...)
	}
}

// note records that the group has a status from the next full second on.
func (h *trueHistory) note(next status) {
	h.extend(nextFullSecond(), h.present)
	switch {
	case next == h.present:
	case next == down:
		h.outages = append(h.outages, model.Outage{BeganAt: nextFullSecond()})
	case h.present == down:
		h.outages[len(h.outages)-1].EndedAt = new(nextFullSecond())
	}
	h.present = next
}

// noteServerDowntime records that no server observes the group from now on, for some time. A removed group stays
// removed.
func (h *trueHistory) noteServerDowntime(length time.Duration) {
	h.extend(nextFullSecond().Add(-time.Second), h.present)
	if h.present != removed {
		h.extend(nextFullSecond().Add(length), unobserved)
	}
}

// totals adds up the record between two times.
func (h *trueHistory) totals(from, to time.Time) model.UptimeTotals {
	first, end := int(from.Sub(h.start)/time.Second), min(int(to.Sub(h.start)/time.Second), len(h.seconds))
	timeIn := func(wanted status) time.Duration {
		return time.Duration(bytes.Count(h.seconds[first:end], []status{wanted})) * time.Second
	}
	totals := model.UptimeTotals{
		Up:           timeIn(up),
		Down:         timeIn(down),
		Idle:         timeIn(idle),
		Unobserved:   timeIn(unobserved),
		Unregistered: timeIn(removed),
	}
	for _, outage := range h.outages {
		if outage.BeganAt.Before(to) && outage.EndedAt.After(from) {
			totals.OutageCount++
		}
	}
	return totals
}

// wantUptimeToMatch compares the 90 days that the server reports for a group with the test's record.
func wantUptimeToMatch(t *testing.T, server *fixture.Server, name string, history *trueHistory) {
	t.Helper()
	got := uptimeOf(t, server, name)
	now := nextFullSecond().Add(-time.Second)
	history.extend(now, history.present)
	since := now.Truncate(day).Add(-(model.MaxUptimeDays - 1) * day)

	fixture.Equal(t, name+": since", since, got.Since)
	fixture.Equal(t, name+": totals", history.totals(since, now), got.UptimeTotals)
	if got.Down == 0 || got.Unobserved == 0 {
		t.Errorf("%s: totals = %+v, want some time down, and some not observed", name, got.UptimeTotals)
	}
	for k, gotDay := range got.Days {
		midnight := since.Add(time.Duration(k) * day)
		wantDay := model.UptimeDay{UptimeTotals: history.totals(midnight, midnight.Add(day)), Start: midnight}
		fixture.Equal(t, name+": a day", wantDay, gotDay)
	}
	wantOutagesToMatch(t, name, got, history)
}

// wantOutagesToMatch expects that each listed outage has happened, and has a reason. The list has a limited length, so
// it may lack outages of a single second, but no others.
func wantOutagesToMatch(t *testing.T, name string, got *model.Uptime, history *trueHistory) {
	t.Helper()
	const maxListed = 200
	if len(got.Outages) > maxListed {
		t.Errorf("%s: %d outages are listed, want at most %d", name, len(got.Outages), maxListed)
	}
	unmatched := map[time.Time]model.Outage{}
	for _, listed := range got.Outages {
		unmatched[listed.BeganAt] = listed
		if listed.Reason == "" {
			t.Errorf("%s: the outage %+v has no reason", name, listed)
		}
	}
	for _, want := range history.outages {
		listed, isListed := unmatched[want.BeganAt]
		delete(unmatched, want.BeganAt)
		want.Duration, want.Reason = history.totals(want.BeganAt, *want.EndedAt).Down, listed.Reason
		mustBeListed := want.Duration > time.Second && want.EndedAt.After(got.Since)
		if isListed || mustBeListed {
			fixture.Equal(t, name+": an outage", want, listed)
		}
	}
	if len(unmatched) > 0 {
		t.Errorf("%s: these outages are listed, but did not happen: %+v", name, unmatched)
	}
}
