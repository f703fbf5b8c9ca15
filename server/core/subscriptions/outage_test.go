package subscriptions_test

import (
	"context"
	"testing"
	"testing/synctest"
	"time"

	"github.com/muster-cloud/muster/model"
	"github.com/muster-cloud/muster/server/core/fixture"
	"github.com/muster-cloud/muster/server/core/fixture/watchtest"
)

// When the last lease of a name expires, it is removed. But queries, boards and the overview show it as CRITICAL until
// another service serves the name, or somebody dismisses the outage.
func TestOutage_ALostLeaseStaysCritical(t *testing.T) {
	t.Parallel()
	for _, test := range []struct {
		name      string
		endOutage func(*testing.T, *watchtest.Cluster)
	}{
		{name: "successor", endOutage: func(t *testing.T, c *watchtest.Cluster) { registerWorkingLease(t, c) }},
		{name: "dismissal", endOutage: func(t *testing.T, c *watchtest.Cluster) {
			fixture.NoError(t, fixture.ErrOf3(c.RemoveService(fixture.Ctx, "worker")))
		}},
	} {
		t.Run(test.name, func(t *testing.T) {
			synctest.Test(t, func(t *testing.T) {
				c := watchtest.NewCluster(t)
				id := string(registerWorkingLease(t, c).ID)
				board := c.Subscribe(t, &model.HealthFilter{})
				list := c.Subscribe(t, &model.ServiceFilter{})

				time.Sleep(5 * time.Minute) // without reports
				board.CatchUp(t)
				list.CatchUp(t)
				fixture.Equal(t, "the cluster", model.SeverityCritical, c.Insight.WhyCluster(fixture.Ctx).Severity)
				fixture.Equal(t, "the board", "CRITICAL", board.Objects[id])
				fixture.Equal(t, "a new board", "CRITICAL", c.Subscribe(t, &model.HealthFilter{}).Objects[id])
				fixture.Equal(t, "serviceChanges", "REMOVED UNKNOWN", list.Objects[id])
				fixture.Equal(t, "the overview", model.SeverityCritical, severitiesInOverview(t, c)[id])
				critical := &model.ServiceFilter{Severity: []model.Severity{model.SeverityCritical}}
				listed, err := c.Seen(fixture.Ctx).Services(critical, model.PageInput{})
				fixture.NoError(t, err)
				fixture.Equal(t, "the critical services", 1, listed.Count())
				byName, err := c.Seen(fixture.Ctx).FindService("worker")
				fixture.NoError(t, err)
				fixture.Equal(t, "the service by its name", id, string(byName.ID))

				test.endOutage(t, c)
				time.Sleep(5 * time.Second)
				board.CatchUp(t)
				list.CatchUp(t)
				fixture.Equal(t, "the board after the outage", "", board.Objects[id])
				fixture.Equal(t, "serviceChanges after the outage", "", list.Objects[id])
				fixture.Equal(t, "the overview after the outage", "", severitiesInOverview(t, c)[id])
			})
		})
	}
}

// A lost lease is CRITICAL, but the instance in which it ran is not to blame.
func TestOutage_ALostLeaseSparesItsInstance(t *testing.T) {
	t.Parallel()
	synctest.Test(t, func(t *testing.T) {
		c := watchtest.NewCluster(t, "n1")
		instance := c.LaunchRunningInstance(t, watchtest.InstanceSpec{Name: "box", Node: "n1"})
		service := c.RegisterHealthyService(t, instance, "worker")
		board := c.Subscribe(t, &model.HealthFilter{All: true})

		c.ExpireLease(t, service.ID)
		c.Advance(5 * time.Second) // the node confirms the removal

		board.CatchUp(t)
		fixture.Equal(t, "the service on the board", "REMOVED CRITICAL", board.Objects[string(service.ID)])
		fixture.Equal(t, "the instance on the board", "RUNNING OK", board.Objects[string(instance.ID)])
		overview := severitiesInOverview(t, c)
		fixture.Equal(t, "the service in the overview", model.SeverityCritical, overview[string(service.ID)])
		fixture.Equal(t, "the instance in the overview", model.SeverityOK, overview[string(instance.ID)])
	})
}

// A pruned node stays CRITICAL in queries and on boards until it is forgotten. A live node with its name hides it.
func TestOutage_APrunedNodeStaysCritical(t *testing.T) {
	t.Parallel()
	synctest.Test(t, func(t *testing.T) {
		c := watchtest.NewCluster(t, "n1", "n2", "n3")
		lost := string(c.View().LiveNode("n1").UID)
		board := c.Subscribe(t, &model.HealthFilter{})
		list := c.Subscribe(t, &model.NodeFilter{})
		wantListed := func(when string, isListed bool) {
			t.Helper()
			board.CatchUp(t)
			list.CatchUp(t)
			queried, err := list.Query()
			fixture.NoError(t, err)
			fixture.Equal(t, "the board "+when, fixture.When(isListed, "PRUNED CRITICAL"), board.Objects[lost])
			fixture.Equal(t, "a new board "+when, board.Objects, c.Subscribe(t, &model.HealthFilter{}).Objects)
			fixture.Equal(t, "nodes "+when, fixture.When(isListed, "PRUNED"), queried[lost])
			fixture.Equal(t, "nodeChanges "+when, queried, list.Objects)
			fixture.Equal(t, "node "+when, isListed, c.Seen(fixture.Ctx).ListedNode(lost) != nil)
		}

		c.StopHeartbeats("n1")
		c.Advance(watchtest.PruneAfter + 3*time.Second)
		wantListed("after the pruning", true)

		fixture.NoError(t, c.RegisterNode("n1"))
		wantListed("beside another n1", false)

		fixture.NoError(t, fixture.ErrOf3(c.Fleet.RemoveNode(fixture.Ctx, "n1")))
		wantListed("after the removal of the other n1", true)

		fixture.NoError(t, fixture.ErrOf3(c.Fleet.ForgetNode(fixture.Ctx, lost)))
		wantListed("after it was forgotten", false)
	})
}

// registerWorkingLease registers the external service worker, and reports once that it works.
func registerWorkingLease(t *testing.T, c *watchtest.Cluster) *model.Service {
	t.Helper()
	lease, _, err := c.RegisterService(fixture.Ctx, model.RegisterServiceInput{
		Name:        "worker",
		Address:     "198.51.100.1",
		Port:        80,
		RemoveAfter: time.Minute,
		Checks:      []model.Check{{Name: watchtest.TTLCheck, Kind: model.TTLCheck, Interval: 30 * time.Second}},
	})
	fixture.NoError(t, err)
	report := model.ReportCheckInput{ServiceID: lease.ID, Check: watchtest.TTLCheck, Status: model.CheckOK}
	fixture.NoError(t, fixture.ErrOf(c.ReportCheck(fixture.Ctx, report)))
	time.Sleep(5 * time.Second)
	return lease
}

// severitiesInOverview returns the severity of each row of the overview, by id.
func severitiesInOverview(t *testing.T, c *watchtest.Cluster) map[string]model.Severity {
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
