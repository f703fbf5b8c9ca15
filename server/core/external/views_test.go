package external_test

import (
	"fmt"
	"slices"
	"testing"
	"testing/synctest"
	"time"

	"github.com/muster-cloud/muster/internal/test/outside"
	"github.com/muster-cloud/muster/model"
	"github.com/muster-cloud/muster/server/base/problemcode"
	"github.com/muster-cloud/muster/server/core/fixture"
)

// watchHealth subscribes to the health of all objects that match a filter. The watcher keeps the last event of each.
func watchHealth(t *testing.T, server *fixture.Server, filter model.HealthFilter) *fixture.Board {
	t.Helper()
	return fixture.NewBoard(t, server, filter)
}

type severities map[model.ServiceID]model.Severity

// wantWatcherShows expects that a watcher knows exactly these services, with these severities.
func wantWatcherShows(t *testing.T, watcher *fixture.Board, want severities) {
	t.Helper()
	var lines []string
	for id, severity := range want {
		lines = append(lines, fmt.Sprint(id, " ", severity))
	}
	slices.Sort(lines)
	watcher.WantLines(lines...)
}

// wantAllViewsAgree expects that this watcher, a new watcher, a query and `muster why` give each object one severity.
func wantAllViewsAgree(t *testing.T, watcher *fixture.Board) {
	t.Helper()
	watcher.WantAgreement()
}

// When a check fails, the feed, the list of problems, queries and watchers all follow. A watcher can select services by
// their name, or one of them by name and address.
func TestExternal_AllViewsFollowItsChecks(t *testing.T) {
	t.Parallel()
	synctest.Test(t, func(t *testing.T) {
		server, hosts := openWithSimulatedHosts(t)
		watcherOfAll := watchHealth(t, server, model.HealthFilter{})
		dbA := register(t, server, tcpCheckedDB(hostA))
		dbB := register(t, server, tcpCheckedDB(hostB))
		watcherOfName := watchHealth(t, server, model.HealthFilter{ServiceID: new(model.ServiceID("db"))})
		watcherOfB := watchHealth(t, server, model.HealthFilter{ServiceID: new(model.ServiceID("db@" + hostB))})
		time.Sleep(time.Second)
		wantDBEntriesAt(t, server, hostA, hostB)
		wantAllViewsAgree(t, watcherOfAll)

		hosts.Set(outside.Refuses, hostA)
		time.Sleep(checkInterval)

		wantDBEntriesAt(t, server, hostB)
		wantProblems(t, server, problemcode.ServiceUnhealthy)
		wantWatcherShows(t, watcherOfName, severities{dbA.ID: model.SeverityCritical, dbB.ID: model.SeverityOK})
		wantWatcherShows(t, watcherOfB, severities{dbB.ID: model.SeverityOK})
		wantAllViewsAgree(t, watcherOfAll)
	})
}

// Several external services can share a name, so a request selects one by NAME@ADDRESS:PORT. A watcher of a name and an
// address also follows the next service that registers there.
func TestExternal_IsSelectedByNameAndAddress(t *testing.T) {
	t.Parallel()
	synctest.Test(t, func(t *testing.T) {
		server, _ := openWithSimulatedHosts(t)
		joinNode(t, server, "unrelated") // the watcher of a service must not get this node
		register(t, server, tcpCheckedDB(hostA))
		register(t, server, tcpCheckedDB(hostB))
		watcherOfB := watchHealth(t, server, model.HealthFilter{ServiceID: new(model.ServiceID("db@" + hostB))})
		time.Sleep(time.Second)

		_, _, err := server.RemoveService(fixture.Ctx, "db") // ambiguous
		fixture.WantCode(t, err, model.Conflict)

		_, _, err = server.RemoveService(fixture.Ctx, model.ServiceID(fmt.Sprintf("db@%s:%d", hostB, dbPort)))
		fixture.NoError(t, err)
		time.Sleep(time.Second)
		wantDBEntriesAt(t, server, hostA)

		successor := register(t, server, tcpCheckedDB(hostB))
		time.Sleep(time.Second)
		wantDBEntriesAt(t, server, hostA, hostB)
		wantWatcherShows(t, watcherOfB, severities{successor.ID: model.SeverityOK})
	})
}

// muster only checks an external service, and has no process of it to start.
func TestExternal_CannotBeStarted(t *testing.T) {
	t.Parallel()
	synctest.Test(t, func(t *testing.T) {
		server, _ := openWithSimulatedHosts(t)
		db := register(t, server, tcpCheckedDB(hostA))

		_, _, err := server.Services.StartService(fixture.Ctx, db.ID)

		fixture.WantCode(t, err, model.Conflict)
	})
}

// A caller that looks a name up right after its own request must see the effect, so the test never sleeps. A report
// that changes nothing does not wait for the feed at all.
func TestExternal_ALookupShowsTheCallersOwnWrite(t *testing.T) {
	t.Parallel()
	synctest.Test(t, func(t *testing.T) {
		server, _ := openWithSimulatedHosts(t)

		unchecked := register(t, server, model.RegisterServiceInput{Name: "db", Address: hostA, Port: dbPort})
		register(t, server, leasedDB(hostC)) // is published only after its first report
		wantDBEntriesAt(t, server, hostA)

		update(t, server, model.UpdateServiceInput{ID: unchecked.ID, Address: new(hostB)})
		wantDBEntriesAt(t, server, hostB)

		_, _, err := server.RemoveService(fixture.Ctx, unchecked.ID)
		fixture.NoError(t, err)
		wantNoDBEntries(t, server)

		// Only the service at C is left, so the name db means that one.
		reportAlive(t, server, "db")
		wantDBEntriesAt(t, server, hostC)

		// Time is virtual, so it passes only if the request waits.
		began := time.Now()
		reportAlive(t, server, "db")
		fixture.Equal(t, "duration of the second report", 0, time.Since(began))
	})
}
