package subscriptions_test

import (
	"testing"
	"testing/synctest"
	"time"

	"github.com/muster-cloud/muster/model"
	"github.com/muster-cloud/muster/server/registry/test/fixture"
)

// A name stands for all services that have it. A subscription to the name can begin before the first of them exists,
// or when there are several, and why explains the worst.
func TestFleet_IsWatchedAndExplainedByItsName(t *testing.T) {
	t.Parallel()
	synctest.Test(t, func(t *testing.T) {
		c := newCluster(t, "n1")
		filter := &model.HealthFilter{ServiceID: new(model.ServiceID("web"))}
		early := c.subscribe(t, filter)

		first := c.launchRunningInstance(t, instanceSpec{Name: "first", Node: "n1"})
		second := c.launchRunningInstance(t, instanceSpec{Name: "second", Node: "n1"})
		c.launchRunningInstance(t, instanceSpec{Name: "unrelated", Node: "n1"})
		working := c.registerHealthyService(t, first, "web")
		failing := c.registerHealthyService(t, second, "web")
		c.reportedHealth[failing.ID] = model.HealthBad
		c.Advance(5 * time.Second)

		want := map[string]string{
			string(c.View().LiveNode("n1").UID): "HEALTHY OK",
			string(first.ID):                    "RUNNING OK",
			string(second.ID):                   "RUNNING OK",
			string(working.ID):                  "OK",
			string(failing.ID):                  "CRITICAL",
		}
		early.catchUp(t)
		fixture.Equal(t, "the early subscriber", want, early.objects)
		fixture.Equal(t, "a new subscriber", want, c.subscribe(t, filter).objects)
		why, err := c.Insight.Why(fixture.Ctx, "web", false)
		fixture.NoError(t, err)
		fixture.Equal(t, "the explained service", string(failing.ID), why.ID)

		// An instance named web is no part of the fleet, so the name is ambiguous.
		c.launchRunningInstance(t, instanceSpec{Name: "web", Node: "n1"})
		_, err = c.Insight.Why(fixture.Ctx, "web", false)
		fixture.WantCode(t, err, model.Conflict)
	})
}
