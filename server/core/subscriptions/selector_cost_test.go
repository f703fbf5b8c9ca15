package subscriptions_test

import (
	"errors"
	"fmt"
	"sync/atomic"
	"testing"
	"testing/synctest"
	"time"

	"github.com/muster-cloud/muster/model"
	"github.com/muster-cloud/muster/server/base/watch"
	"github.com/muster-cloud/muster/server/core"
	"github.com/muster-cloud/muster/server/core/fixture"
	"github.com/muster-cloud/muster/server/core/fixture/watchtest"
	"github.com/muster-cloud/muster/server/externalcheck"
)

// teamWatchers are subscriptions that each select env=prod and the services of one team.
type teamWatchers struct {
	dispatcher  *watch.Dispatcher
	followers   []*watch.Follower
	evaluations int
	woken       map[int]bool // by team
}

// watchTeams subscribes for the teams from 0, in turn to services, to health and to all health.
func watchTeams(t *testing.T, server *fixture.Server, teams int) *teamWatchers {
	w := &teamWatchers{dispatcher: server.ChangeHub.NewDispatcher(), woken: map[int]bool{}}
	for team := range teams {
		labels := labelsOfTeam(team)
		filters := []any{
			&model.ServiceFilter{Labels: labels, Derived: true},
			&model.HealthFilter{Labels: labels},
			&model.HealthFilter{Labels: labels, All: true},
		}
		spec, err := watchtest.Subscription{Server: server, Caller: fixture.Ctx, Filter: filters[team%len(filters)]}.Spec()
		fixture.NoError(t, err)
		match := spec.Match
		spec.Match = func(change *model.Change) (bool, bool) {
			w.evaluations++
			return match(change)
		}
		follower, err := w.dispatcher.Scan(spec, func() { w.woken[team] = true }).Follow(fixture.Ctx, watch.Request{})
		fixture.NoError(t, err)
		w.followers = append(w.followers, follower)
	}
	w.dispatcher.Dispatch()
	return w
}

func labelsOfTeam(team int) model.Map { return model.Map{"env": "prod", "team": fmt.Sprint(team)} }

// A service fails and recovers, which also changes its entry and its problem. Of 1,000 watchers with selectors, only
// two evaluate those changes: that of the service's team, and perhaps the first, which may be filed under env=prod.
func TestWatch_OtherSelectorsCostAChangeNothing(t *testing.T) {
	t.Parallel()
	synctest.Test(t, func(t *testing.T) {
		const team = 500
		cluster := watchtest.NewCluster(t, "n1")
		db := cluster.RegisterExternalService(t, watchtest.ExternalService{Name: "db"})
		cluster.MustUpdateService(t, model.UpdateServiceInput{ID: db.ID, Labels: labelsOfTeam(team)})
		cluster.Advance(time.Second)
		watchers := watchTeams(t, cluster.Server, 1000)
		before := cluster.View().Head().Revision

		for _, status := range []model.CheckStatus{model.CheckOK, model.CheckCritical, model.CheckOK} {
			input := model.ReportCheckInput{ServiceID: db.ID, Check: watchtest.TTLCheck, Status: status}
			fixture.NoError(t, fixture.ErrOf(cluster.ReportCheck(fixture.Ctx, input)))
			cluster.Advance(2 * time.Minute)
			watchers.dispatcher.Dispatch()
		}
		for _, follower := range watchers.followers { // none of them makes up for the work later
			fixture.NoError(t, fixture.ErrOf(follower.Next(time.Now()))) // SYNCED
			fixture.NoError(t, fixture.ErrOf(follower.Next(time.Now())))
		}

		fixture.Equal(t, "teams that were woken", map[int]bool{team: true}, watchers.woken)
		if changes := int(cluster.View().Head().Revision - before); watchers.evaluations > 2*changes {
			t.Errorf("%d changes were evaluated %d times, want at most twice each", changes, watchers.evaluations)
		}
	})
}

// openWithTeams starts a server on which each team has one healthy service, named after the team, as in db7. rows counts
// the rows that the server reads.
func openWithTeams(t *testing.T, teams int, rows *atomic.Int64) *fixture.Server {
	t.Helper()
	server := fixture.Open(t, fixture.Setup{Opened: func(r *core.ControlPlane) {
		r.NewChecker = externalcheck.New
		fixture.CountRows(r, rows)
	}})
	for team := range teams {
		_, _, err := server.RegisterService(fixture.Ctx, model.RegisterServiceInput{
			Name:    fmt.Sprint("db", team),
			Address: "127.0.0.1",
			Port:    5432,
			Labels:  labelsOfTeam(team),
			Checks:  []model.Check{{Name: watchtest.TTLCheck, Kind: model.TTLCheck, Interval: 30 * time.Minute}},
		})
		fixture.NoError(t, err)
		reportForTeam(t, server, team, model.CheckOK)
	}
	return server
}

func reportForTeam(t *testing.T, server *fixture.Server, team int, status model.CheckStatus) {
	t.Helper()
	input := model.ReportCheckInput{ServiceID: model.ServiceID(fmt.Sprint("db", team)), Check: watchtest.TTLCheck, Status: status}
	fixture.NoError(t, fixture.ErrOf(server.ReportCheck(fixture.Ctx, input)))
}

// takeEvents returns the events of objects that a follower has ready.
func takeEvents(t *testing.T, follower *watch.Follower) (events []*model.Event) {
	t.Helper()
	for {
		item, err := follower.Next(time.Now())
		if errors.Is(err, watch.ErrBehind) {
			fixture.NoError(t, follower.Load(fixture.Ctx))
			continue
		}
		fixture.NoError(t, err)
		if item.Type == "" {
			return events
		}
		if item.Change != nil {
			events = append(events, item.Event(time.Now()))
		}
	}
}

// The present state of a subscription with a selector costs what the subscriber receives, however many services and
// problems the other teams have.
func TestWatch_ThePresentStateOfASelectorReadsOnlyItsOwnRows(t *testing.T) {
	t.Parallel()
	synctest.Test(t, func(t *testing.T) {
		const teams = 100
		var rows atomic.Int64
		server := openWithTeams(t, teams, &rows)
		fixture.NoError(t, fixture.ErrOf(server.SetMaintenance(fixture.Ctx, model.SetMaintenanceInput{
			Selector:    model.Map{"env": "prod"},
			Acknowledge: []string{model.WarnFeedNameEmptied},
		})))
		synctest.Sleep(2 * time.Minute) // each service gets a notice, which is stored as a problem
		labels := labelsOfTeam(teams / 2)

		for _, test := range []struct {
			filter     any
			wantEvents int
		}{
			{filter: &model.ServiceFilter{Labels: labels}, wantEvents: 1},
			{filter: &model.HealthFilter{Labels: labels}, wantEvents: 1},
			{filter: &model.HealthFilter{Labels: labels, All: true}, wantEvents: 2},
		} {
			before := rows.Load()
			scan, err := watchtest.Subscription{Server: server, Caller: fixture.Ctx, Filter: test.filter}.StartScan()
			fixture.NoError(t, err)
			follower, err := scan.Follow(fixture.Ctx, watch.Request{Initial: true})
			fixture.NoError(t, err)

			fixture.Equal(t, "events", test.wantEvents, len(takeEvents(t, follower)))
			if read := rows.Load() - before; read >= teams/2 {
				t.Errorf("the present state of %+v reads %d rows among %d services", test.filter, read, teams)
			}
		}
	})
}

// A service passes from one team to another while it is down. The end of its problem reaches the watchers of those two
// teams, and no other.
func TestWatch_TheEndOfAProblemReachesOnlyTheSelectorsThatItsServiceHasHad(t *testing.T) {
	t.Parallel()
	synctest.Test(t, func(t *testing.T) {
		const teams, former, present = 30, 2, 5 // these two watch all health, and so get problems
		server := openWithTeams(t, teams, new(atomic.Int64))
		watchers := watchTeams(t, server, teams)
		reportForTeam(t, server, former, model.CheckCritical)
		synctest.Sleep(2 * time.Minute)
		handover := model.UpdateServiceInput{ID: "db2", Labels: labelsOfTeam(present)}
		fixture.NoError(t, fixture.ErrOf3(server.UpdateService(fixture.Ctx, handover)))
		watchers.dispatcher.Dispatch()
		for _, follower := range watchers.followers {
			takeEvents(t, follower)
		}

		reportForTeam(t, server, former, model.CheckOK)
		synctest.Sleep(5 * time.Minute)
		watchers.dispatcher.Dispatch()

		var reached []int
		for team, follower := range watchers.followers {
			for _, event := range takeEvents(t, follower) {
				if problem := event.Problem(); problem != nil && problem.EndedAt != nil {
					reached = append(reached, team)
				}
			}
		}
		fixture.Equal(t, "teams that got the end", []int{former, present}, reached)
	})
}

// The maintenance of all services is one commit, and their notices are another. Each of those changes is evaluated by
// the watcher of its own team, and perhaps by the first watcher, which may be filed under env=prod.
func TestWatch_AMaintenanceOfAllCostsAWatcherOnlyItsOwnServices(t *testing.T) {
	t.Parallel()
	synctest.Test(t, func(t *testing.T) {
		const teams = 60
		server := openWithTeams(t, teams, new(atomic.Int64))
		watchers := watchTeams(t, server, teams)
		before := server.View().Head().Revision

		fixture.NoError(t, fixture.ErrOf(server.SetMaintenance(fixture.Ctx, model.SetMaintenanceInput{
			Selector:    model.Map{"env": "prod"},
			Acknowledge: []string{model.WarnFeedNameEmptied},
		})))
		synctest.Sleep(2 * time.Minute)
		watchers.dispatcher.Dispatch()

		for team, follower := range watchers.followers {
			if len(takeEvents(t, follower)) == 0 {
				t.Errorf("team %d got no event", team)
			}
		}
		if changes := int(server.View().Head().Revision - before); watchers.evaluations > 2*changes {
			t.Errorf("%d changes were evaluated %d times, want at most twice each", changes, watchers.evaluations)
		}
	})
}
