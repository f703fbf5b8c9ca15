package subscriptions_test

import (
	"fmt"
	"testing"
	"testing/synctest"
	"time"

	"github.com/muster-cloud/muster/model"
	"github.com/muster-cloud/muster/server/registry/test/fixture"
	"github.com/muster-cloud/muster/server/registry/test/healthtest"
)

// newRatings catches up, and returns the id, the severity and the reason in each event of an object.
func (s *subscriber) newRatings(t *testing.T) (ratings []string) {
	for _, event := range s.catchUp(t) {
		if event.Problem() == nil && event.Kind != model.KindCluster {
			severity := *s.server.Insight.EventSeverity(s.caller, event)
			ratings = append(ratings, fmt.Sprint(event.ObjectID, " ", severity, ": ", event.Reason))
		}
	}
	return ratings
}

func (c *testCluster) report(t *testing.T, service *model.Service, status model.CheckStatus) {
	t.Helper()
	input := model.ReportCheckInput{ServiceID: service.ID, Check: ttlCheck, Status: status}
	fixture.NoError(t, fixture.ErrOf(c.ReportCheck(fixture.Ctx, input)))
}

// A failing service leaves its instance OK in every view. why of the instance still names the service.
func TestRating_AServiceSparesItsInstance(t *testing.T) {
	t.Parallel()
	synctest.Test(t, func(t *testing.T) {
		c := newCluster(t, "n1")
		box := c.launchRunningInstance(t, instanceSpec{Name: "box", Node: "n1"})
		api := c.registerHealthyService(t, box, "api")
		board, all := healthtest.NewPlainBoard(t, c.Server), c.subscribe(t, &model.HealthFilter{All: true})

		c.reportedHealth[api.ID] = model.HealthBad
		c.Advance(10 * time.Second)

		fixture.Equal(t, "events with all", []string{"svc-1 CRITICAL: its check says UNHEALTHY"}, all.newRatings(t))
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
			board := subscribe(t, subscription{server: host.Server, caller: fixture.Ctx, filter: &model.HealthFilter{All: all}})

			host.reportHealth(t, model.HealthWarning)
			host.sleepWithHeartbeats(t, time.Minute)

			reason := host.Insight.ServiceReason(fixture.Ctx, host.Service(host.service.ID))
			fixture.Equal(t, "events", []string{"svc-1 CRITICAL: " + reason}, board.newRatings(t))
		})
	}
}

// While warnings leave a name without entries, its oldest service is CRITICAL. Each report causes one event of its own
// service, and one of the service whose severity it changes. The reports follow each other faster than problems begin.
func TestRating_TheOutageOfANamePassesBetweenItsServices(t *testing.T) {
	t.Parallel()
	synctest.Test(t, func(t *testing.T) {
		c := newCluster(t)
		older := c.registerExternalService(t, externalService{Name: "db", Address: "127.0.0.1"})
		newer := c.registerExternalService(t, externalService{Name: "db", Address: "127.0.0.2"})
		c.report(t, older, model.CheckOK)
		c.report(t, newer, model.CheckOK)
		board := c.subscribe(t, &model.HealthFilter{})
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
			c.report(t, step.service, step.status)
			synctest.Wait()
			fixture.Equal(t, fmt.Sprint("events after ", step.service.ID, " is ", step.status), step.want, board.newRatings(t))
		}
		c.Advance(time.Minute)
		fixture.Equal(t, "later events", nil, board.newRatings(t))
	})
}

// A new reason is an event, although the severity stays. An expired TTL says so once, however many intervals pass.
func TestRating_ANewReasonIsAnEvent(t *testing.T) {
	t.Parallel()
	synctest.Test(t, func(t *testing.T) {
		c := newCluster(t)
		db := c.registerExternalService(t, externalService{Name: "db"})
		c.report(t, db, model.CheckCritical)
		board := c.subscribe(t, &model.HealthFilter{})

		synctest.Sleep(95 * time.Minute)
		want := "svc-1 CRITICAL: its check alive is CRITICAL: no report came within 30m"
		fixture.Equal(t, "events without reports", []string{want}, board.newRatings(t))

		c.report(t, db, model.CheckCritical)
		fixture.Equal(t, "events of a report", []string{"svc-1 CRITICAL: its check alive is CRITICAL"}, board.newRatings(t))

		for _, reason := range []string{"disk", "cable"} {
			input := model.SetMaintenanceInput{ServiceID: db.ID, Reason: reason}
			fixture.NoError(t, fixture.ErrOf(c.SetMaintenance(fixture.Ctx, input)))
			fixture.Equal(t, "events of a maintenance", []string{"svc-1 IDLE: in maintenance: " + reason}, board.newRatings(t))
			fixture.Equal(t, "the query", "in maintenance: "+reason,
				c.Insight.ServiceReason(fixture.Ctx, c.View().Service(db.ID)))
		}
	})
}

// A pruned node offers nothing, and is counted as it is listed. It returns without a cordon.
func TestOutage_APrunedNodeOffersNoCapacity(t *testing.T) {
	t.Parallel()
	synctest.Test(t, func(t *testing.T) {
		c := newCluster(t, "n1", "n2", "n3")
		before := c.View().LiveNode("n1")
		schedulable := c.subscribe(t, &model.NodeFilter{Schedulable: new(true)})

		c.stopHeartbeats("n1")
		c.Advance(pruneAfter + 3*time.Second)

		pruned := c.View().ListedNode("n1")
		schedulable.catchUp(t)
		fixture.Equal(t, "it is schedulable", false, pruned.AcceptsInstances())
		fixture.Equal(t, "among the schedulable nodes", "", schedulable.objects[string(pruned.UID)])
		fixture.Equal(t, "its free capacity", model.Capacity{}, *c.Fleet.Free(pruned))
		wantCounts := []*model.StatusCount{{Status: "HEALTHY", Count: 2}, {Status: "PRUNED", Count: 1}}
		fixture.Equal(t, "the counts", wantCounts, c.Insight.ClusterHealth(c.View().Scope).Nodes)

		clear(c.Silent)
		fixture.NoError(t, fixture.ErrOf(c.NodeSync.RegisterNode(fixture.Ctx, fixture.SameNodeInput(before))))
		schedulable.catchUp(t)
		fixture.Equal(t, "after its return", "HEALTHY", schedulable.objects[string(pruned.UID)])
	})
}
