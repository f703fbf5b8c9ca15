package subscriptions_test

import (
	"fmt"
	"testing"
	"testing/synctest"
	"time"

	"github.com/muster-cloud/muster/model"
	"github.com/muster-cloud/muster/server/core/fixture"
	"github.com/muster-cloud/muster/server/core/fixture/watchtest"
)

// newRatings catches up, and returns the id, the severity and the reason in each event of an object.
func newRatings(t *testing.T, s *watchtest.Subscriber) (ratings []string) {
	for _, event := range s.CatchUp(t) {
		if event.Problem() == nil && event.Kind != model.KindCluster {
			severity := *s.Server.Insight.EventSeverity(s.Caller, event)
			ratings = append(ratings, fmt.Sprint(event.ObjectID, " ", severity, ": ", event.Reason))
		}
	}
	return ratings
}

func report(t *testing.T, c *watchtest.Cluster, service *model.Service, status model.CheckStatus) {
	t.Helper()
	input := model.ReportCheckInput{ServiceID: service.ID, Check: watchtest.TTLCheck, Status: status}
	fixture.NoError(t, fixture.ErrOf(c.ReportCheck(fixture.Ctx, input)))
}

// A failing service leaves its instance OK in every view. why of the instance still names the service.
func TestRating_AServiceSparesItsInstance(t *testing.T) {
	t.Parallel()
	synctest.Test(t, func(t *testing.T) {
		c := watchtest.NewCluster(t, "n1")
		box := c.LaunchRunningInstance(t, watchtest.InstanceSpec{Name: "box", Node: "n1"})
		api := c.RegisterHealthyService(t, box, "api")
		board, all := fixture.NewPlainBoard(t, c.Server), c.Subscribe(t, &model.HealthFilter{All: true})

		c.ReportedHealth[api.ID] = model.HealthBad
		c.Advance(10 * time.Second)

		fixture.Equal(t, "events with all", []string{"svc-1 CRITICAL: its check says UNHEALTHY"}, newRatings(t, all))
		why := c.Insight.WhyInstance(fixture.Ctx, c.View().Instance(box.ID))
		fixture.Equal(t, "the instance", model.SeverityOK, why.Severity)
		fixture.Equal(t, "its cause", string(api.ID), why.CauseID)
		fixture.Equal(t, "the cluster", model.SeverityCritical, c.Insight.WhyCluster(fixture.Ctx).Severity)
		board.WantAgreement()
	})
}

// The WARNING of a name's last service is one CRITICAL event. That holds although the entry of a service that its node
// checks is deleted in a later commit.
func TestRating_TheLastServiceOfANameIsCriticalAtOnce(t *testing.T) {
	t.Parallel()
	for _, all := range []bool{false, true} {
		synctest.Test(t, func(t *testing.T) {
			host := startHostWithHealthyService(t)
			board := watchtest.Subscribe(t, watchtest.Subscription{Server: host.Server, Caller: fixture.Ctx, Filter: &model.HealthFilter{All: all}})

			host.reportHealth(t, model.HealthWarning)
			host.sleepWithHeartbeats(t, time.Minute)

			reason := host.Insight.ServiceReason(fixture.Ctx, host.Service(host.service.ID))
			fixture.Equal(t, "events", []string{"svc-1 CRITICAL: " + reason}, newRatings(t, board))
		})
	}
}

// While warnings leave a name without entries, its oldest service is CRITICAL. Each report causes one event of its own
// service, and one of the service whose severity it changes. The reports follow each other faster than problems begin.
func TestRating_TheOutageOfANamePassesBetweenItsServices(t *testing.T) {
	t.Parallel()
	synctest.Test(t, func(t *testing.T) {
		c := watchtest.NewCluster(t)
		older := c.RegisterExternalService(t, watchtest.ExternalService{Name: "db", Address: "127.0.0.1"})
		newer := c.RegisterExternalService(t, watchtest.ExternalService{Name: "db", Address: "127.0.0.2"})
		report(t, c, older, model.CheckOK)
		report(t, c, newer, model.CheckOK)
		board := c.Subscribe(t, &model.HealthFilter{})
		const warns, works = ": its check alive is WARNING", " OK: all of its checks are OK"

		for _, step := range []struct {
			service *model.Service
			status  model.CheckStatus
			want    []string
		}{
			{newer, model.CheckWarning, []string{"svc-2 WARNING" + warns}},
			{older, model.CheckWarning, []string{"svc-1 CRITICAL" + warns}},
			{newer, model.CheckOK, []string{"svc-2" + works, "svc-1 WARNING" + warns}},
			{newer, model.CheckWarning, []string{"svc-2 WARNING" + warns, "svc-1 CRITICAL" + warns}},
		} {
			report(t, c, step.service, step.status)
			synctest.Wait()
			fixture.Equal(t, fmt.Sprint("events after ", step.service.ID, " is ", step.status), step.want, newRatings(t, board))
		}
		c.Advance(time.Minute)
		fixture.Equal(t, "later events", nil, newRatings(t, board))
	})
}

// A new reason is an event, although the severity stays. An expired TTL says so once, however many intervals pass.
func TestRating_ANewReasonIsAnEvent(t *testing.T) {
	t.Parallel()
	synctest.Test(t, func(t *testing.T) {
		c := watchtest.NewCluster(t)
		db := c.RegisterExternalService(t, watchtest.ExternalService{Name: "db"})
		report(t, c, db, model.CheckCritical)
		board := c.Subscribe(t, &model.HealthFilter{})

		synctest.Sleep(95 * time.Minute)
		want := "svc-1 CRITICAL: its check alive is CRITICAL: no report came within 30m"
		fixture.Equal(t, "events without reports", []string{want}, newRatings(t, board))

		report(t, c, db, model.CheckCritical)
		fixture.Equal(t, "events of a report", []string{"svc-1 CRITICAL: its check alive is CRITICAL"}, newRatings(t, board))

		for _, reason := range []string{"disk", "cable"} {
			input := model.SetMaintenanceInput{ServiceID: db.ID, Reason: reason}
			fixture.NoError(t, fixture.ErrOf(c.SetMaintenance(fixture.Ctx, input)))
			fixture.Equal(t, "events of a maintenance", []string{"svc-1 IDLE: in maintenance: " + reason}, newRatings(t, board))
			fixture.Equal(t, "the query", "in maintenance: "+reason,
				c.Insight.ServiceReason(fixture.Ctx, c.View().Service(db.ID)))
		}
	})
}

// A pruned node offers nothing, and is counted as it is listed. It returns without a cordon.
func TestOutage_APrunedNodeOffersNoCapacity(t *testing.T) {
	t.Parallel()
	synctest.Test(t, func(t *testing.T) {
		c := watchtest.NewCluster(t, "n1", "n2", "n3")
		before := c.View().LiveNode("n1")
		schedulable := c.Subscribe(t, &model.NodeFilter{Schedulable: new(true)})

		c.StopHeartbeats("n1")
		c.Advance(watchtest.PruneAfter + 3*time.Second)

		pruned := c.View().ListedNode("n1")
		schedulable.CatchUp(t)
		fixture.Equal(t, "it is schedulable", false, pruned.AcceptsInstances())
		fixture.Equal(t, "among the schedulable nodes", "", schedulable.Objects[string(pruned.UID)])
		fixture.Equal(t, "its free capacity", model.Capacity{}, *c.Fleet.Free(pruned))
		wantCounts := []*model.StatusCount{{Status: "HEALTHY", Count: 2}, {Status: "PRUNED", Count: 1}}
		fixture.Equal(t, "the counts", wantCounts, c.Insight.ClusterHealth(c.View().Scope).Nodes)

		clear(c.Silent)
		fixture.NoError(t, fixture.ErrOf(c.NodeSync.RegisterNode(fixture.Ctx, fixture.SameNodeInput(before))))
		schedulable.CatchUp(t)
		fixture.Equal(t, "after its return", "HEALTHY", schedulable.Objects[string(pruned.UID)])
	})
}
