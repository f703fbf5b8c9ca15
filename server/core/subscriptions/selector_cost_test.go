package subscriptions_test

import (
	"fmt"
	"testing"
	"testing/synctest"
	"time"

	"github.com/muster-cloud/muster/model"
	"github.com/muster-cloud/muster/server/base/watch"
	"github.com/muster-cloud/muster/server/registry/test/fixture"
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
		spec, err := subscription{server: server, caller: fixture.Ctx, filter: filters[team%len(filters)]}.spec()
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
		cluster := newCluster(t, "n1")
		db := cluster.registerExternalService(t, externalService{Name: "db"})
		cluster.updateService(t, model.UpdateServiceInput{ID: db.ID, Labels: labelsOfTeam(team)})
		cluster.Advance(time.Second)
		watchers := watchTeams(t, cluster.Server, 1000)
		before := cluster.View().Head().Revision

		for _, status := range []model.CheckStatus{model.CheckOK, model.CheckCritical, model.CheckOK} {
			input := model.ReportCheckInput{ServiceID: db.ID, Check: ttlCheck, Status: status}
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
