package subscriptions_test

import (
	"context"
	"testing"
	"testing/synctest"
	"time"

	"github.com/muster-cloud/muster/model"
	"github.com/muster-cloud/muster/server/base/state"
	"github.com/muster-cloud/muster/server/registry/test/fixture"
)

// When the last lease of a name expires, it is removed. But queries, boards and the overview show it as CRITICAL until
// another service serves the name, or somebody dismisses the outage.
func TestOutage_ALostLeaseStaysCritical(t *testing.T) {
	t.Parallel()
	for _, test := range []struct {
		name      string
		endOutage func(*testing.T, *testCluster)
	}{
		{name: "successor", endOutage: func(t *testing.T, c *testCluster) { c.registerWorkingLease(t) }},
		{name: "dismissal", endOutage: func(t *testing.T, c *testCluster) {
			fixture.NoError(t, fixture.ErrOf3(c.RemoveService(fixture.Ctx, "worker")))
		}},
	} {
		t.Run(test.name, func(t *testing.T) {
			synctest.Test(t, func(t *testing.T) {
				c := newCluster(t)
				id := string(c.registerWorkingLease(t).ID)
				board := c.subscribe(t, &model.HealthFilter{})
				list := c.subscribe(t, &model.ServiceFilter{})

				time.Sleep(5 * time.Minute) // without reports
				board.catchUp(t)
				list.catchUp(t)
				fixture.Equal(t, "the cluster", model.SeverityCritical, c.Insight.WhyCluster(fixture.Ctx).Severity)
				fixture.Equal(t, "the board", "CRITICAL", board.objects[id])
				fixture.Equal(t, "a new board", "CRITICAL", c.subscribe(t, &model.HealthFilter{}).objects[id])
				fixture.Equal(t, "serviceChanges", "REMOVED UNKNOWN", list.objects[id])
				fixture.Equal(t, "the overview", model.SeverityCritical, c.severitiesInOverview(t)[id])
				critical := &model.ServiceFilter{Severity: []model.Severity{model.SeverityCritical}}
				listed, err := c.Seen(fixture.Ctx).Services(critical, model.PageInput{})
				fixture.NoError(t, err)
				fixture.Equal(t, "the critical services", 1, listed.Count())
				byName, err := c.Seen(fixture.Ctx).FindService("worker")
				fixture.NoError(t, err)
				fixture.Equal(t, "the service by its name", id, string(byName.ID))

				test.endOutage(t, c)
				time.Sleep(5 * time.Second)
				board.catchUp(t)
				list.catchUp(t)
				fixture.Equal(t, "the board after the outage", "", board.objects[id])
				fixture.Equal(t, "serviceChanges after the outage", "", list.objects[id])
				fixture.Equal(t, "the overview after the outage", "", c.severitiesInOverview(t)[id])
			})
		})
	}
}

// A lost lease is CRITICAL, but the instance in which it ran is not to blame.
func TestOutage_ALostLeaseSparesItsInstance(t *testing.T) {
	t.Parallel()
	synctest.Test(t, func(t *testing.T) {
		c := newCluster(t, "n1")
		instance := c.launchRunningInstance(t, instanceSpec{Name: "box", Node: "n1"})
		service := c.registerHealthyService(t, instance, "worker")
		board := c.subscribe(t, &model.HealthFilter{All: true})

		c.expireLease(t, service.ID)
		c.Advance(5 * time.Second) // the node confirms the removal

		board.catchUp(t)
		fixture.Equal(t, "the service on the board", "REMOVED CRITICAL", board.objects[string(service.ID)])
		fixture.Equal(t, "the instance on the board", "RUNNING OK", board.objects[string(instance.ID)])
		overview := c.severitiesInOverview(t)
		fixture.Equal(t, "the service in the overview", model.SeverityCritical, overview[string(service.ID)])
		fixture.Equal(t, "the instance in the overview", model.SeverityOK, overview[string(instance.ID)])
	})
}

// A pruned node stays CRITICAL in queries and on boards until it is forgotten. A live node with its name hides it.
func TestOutage_APrunedNodeStaysCritical(t *testing.T) {
	t.Parallel()
	synctest.Test(t, func(t *testing.T) {
		c := newCluster(t, "n1", "n2", "n3")
		lost := string(c.View().LiveNode("n1").UID)
		board := c.subscribe(t, &model.HealthFilter{})
		list := c.subscribe(t, &model.NodeFilter{})
		wantListed := func(when string, isListed bool) {
			t.Helper()
			board.catchUp(t)
			list.catchUp(t)
			queried, err := list.query()
			fixture.NoError(t, err)
			fixture.Equal(t, "the board "+when, fixture.When(isListed, "PRUNED CRITICAL"), board.objects[lost])
			fixture.Equal(t, "a new board "+when, board.objects, c.subscribe(t, &model.HealthFilter{}).objects)
			fixture.Equal(t, "nodes "+when, fixture.When(isListed, "PRUNED"), queried[lost])
			fixture.Equal(t, "nodeChanges "+when, queried, list.objects)
			fixture.Equal(t, "node "+when, isListed, c.Seen(fixture.Ctx).ListedNode(lost) != nil)
		}

		c.stopHeartbeats("n1")
		c.Advance(pruneAfter + 3*time.Second)
		wantListed("after the pruning", true)

		fixture.NoError(t, c.registerNode("n1"))
		wantListed("beside another n1", false)

		fixture.NoError(t, fixture.ErrOf3(c.Fleet.RemoveNode(fixture.Ctx, "n1")))
		wantListed("after the removal of the other n1", true)

		fixture.NoError(t, fixture.ErrOf3(c.Fleet.ForgetNode(fixture.Ctx, lost)))
		wantListed("after it was forgotten", false)
	})
}

// registerWorkingLease registers the external service worker, and reports once that it works.
func (c *testCluster) registerWorkingLease(t *testing.T) *model.Service {
	t.Helper()
	lease, _, err := c.RegisterService(fixture.Ctx, model.RegisterServiceInput{
		Name:        "worker",
		Address:     "198.51.100.1",
		Port:        80,
		RemoveAfter: time.Minute,
		Checks:      []model.Check{{Name: ttlCheck, Kind: model.TTLCheck, Interval: 30 * time.Second}},
	})
	fixture.NoError(t, err)
	report := model.ReportCheckInput{ServiceID: lease.ID, Check: ttlCheck, Status: model.CheckOK}
	fixture.NoError(t, fixture.ErrOf(c.ReportCheck(fixture.Ctx, report)))
	time.Sleep(5 * time.Second)
	return lease
}

// expireLease removes a service as the expiry of a lease does. The server ends the outage if its names are served.
func (c *testCluster) expireLease(t *testing.T, id model.ServiceID) {
	fixture.Commit(t, c.Registry, func(v state.View, w *state.Writes) error {
		if service := v.Service(id); service != nil && !service.Gone() && service.Replica == nil {
			lease := service.Clone()
			lease.RemoveAfter, lease.LeftOutage = time.Minute, true
			c.Services.BeginRemoval(v, w, lease, "its lease has expired")
		}
		return nil
	})
}

// severitiesInOverview returns the severity of each row of the overview, by id.
func (c *testCluster) severitiesInOverview(t *testing.T) map[string]model.Severity {
	t.Helper()
	severities := map[string]model.Severity{}
	ctx, cancel := context.WithCancel(fixture.Ctx)
	defer cancel()
	fixture.NoError(t, c.Insight.Overview(ctx, nil, func(overview *model.Overview) error {
		for _, row := range overview.Updated {
			severities[row.ID] = row.Severity
		}
		cancel()
		return nil
	}))
	return severities
}
