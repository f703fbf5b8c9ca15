package subscriptions_test

import (
	"testing"
	"testing/synctest"
	"time"

	"github.com/muster-cloud/muster/model"
	"github.com/muster-cloud/muster/server/core/fixture"
	"github.com/muster-cloud/muster/server/core/fixture/watchtest"
)

// A name stands for all services that have it. A subscription to the name can begin before the first of them exists,
// or when there are several, and why explains the worst.
func TestFleet_IsWatchedAndExplainedByItsName(t *testing.T) {
	t.Parallel()
	synctest.Test(t, func(t *testing.T) {
		c := watchtest.NewCluster(t, "n1")
		filter := &model.HealthFilter{ServiceID: new(model.ServiceID("web"))}
		early := c.Subscribe(t, filter)

		first := c.LaunchRunningInstance(t, watchtest.InstanceSpec{Name: "first", Node: "n1"})
		second := c.LaunchRunningInstance(t, watchtest.InstanceSpec{Name: "second", Node: "n1"})
		c.LaunchRunningInstance(t, watchtest.InstanceSpec{Name: "unrelated", Node: "n1"})
		working := c.RegisterHealthyService(t, first, "web")
		failing := c.RegisterHealthyService(t, second, "web")
		c.ReportedHealth[failing.ID] = model.HealthBad
		c.Advance(5 * time.Second)

		want := map[string]string{
			string(c.View().LiveNode("n1").UID): "HEALTHY OK",
			string(first.ID):                    "RUNNING OK",
			string(second.ID):                   "RUNNING OK",
			string(working.ID):                  "OK",
			string(failing.ID):                  "CRITICAL",
		}
		early.CatchUp(t)
		fixture.Equal(t, "the early subscriber", want, early.Objects)
		fixture.Equal(t, "a new subscriber", want, c.Subscribe(t, filter).Objects)
		why, err := c.Insight.Why(fixture.Ctx, "web", false)
		fixture.NoError(t, err)
		fixture.Equal(t, "the explained service", string(failing.ID), why.ID)

		// An instance named web is no part of the fleet, so the name is ambiguous.
		c.LaunchRunningInstance(t, watchtest.InstanceSpec{Name: "web", Node: "n1"})
		_, err = c.Insight.Why(fixture.Ctx, "web", false)
		fixture.WantCode(t, err, model.Conflict)
	})
}
