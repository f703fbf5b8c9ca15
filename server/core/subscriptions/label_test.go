package subscriptions_test

import (
	"testing"
	"testing/synctest"
	"time"

	"github.com/muster-cloud/muster/model"
	"github.com/muster-cloud/muster/server/core/fixture"
	"github.com/muster-cloud/muster/server/core/fixture/watchtest"
)

// While a name has no entry, each team's board keeps its own expired lease. A removal by selector takes that lease.
func TestLabels_KeepExpiredLeasesOnTheirBoards(t *testing.T) {
	t.Parallel()
	synctest.Test(t, func(t *testing.T) {
		c := watchtest.NewCluster(t)
		red, blue := model.Map{"team": "red"}, model.Map{"team": "blue"}
		for k, labels := range []model.Map{red, blue} {
			lease, _, err := c.RegisterService(fixture.Ctx, model.RegisterServiceInput{
				Name:        "worker",
				Address:     "127.0.0.1",
				Port:        80 + k,
				Labels:      labels,
				RemoveAfter: time.Minute,
				Checks:      []model.Check{{Name: watchtest.TTLCheck, Kind: model.TTLCheck, Interval: 30 * time.Second}},
			})
			fixture.NoError(t, err)
			report(t, c, lease, model.CheckOK)
		}
		ofRed, ofBlue := c.Subscribe(t, &model.HealthFilter{Labels: red}), c.Subscribe(t, &model.HealthFilter{Labels: blue})

		synctest.Sleep(30 * time.Minute)
		ofRed.CatchUp(t)
		ofBlue.CatchUp(t)
		fixture.Equal(t, "the status", model.ServiceRemoved, c.View().Service("svc-2").Status)
		fixture.Equal(t, "the board of red", map[string]string{"svc-1": "CRITICAL"}, ofRed.Objects)
		fixture.Equal(t, "the board of blue", map[string]string{"svc-2": "CRITICAL"}, ofBlue.Objects)

		removal, err := c.Services.RemoveServices(fixture.Ctx, model.RemoveServicesInput{Selector: red})
		fixture.NoError(t, err)
		ofRed.CatchUp(t)
		ofBlue.CatchUp(t)
		fixture.Equal(t, "removed services", 1, len(removal.Services))
		fixture.Equal(t, "the board of red after its removal", map[string]string{}, ofRed.Objects)
		fixture.Equal(t, "the board of blue after that", map[string]string{"svc-2": "CRITICAL"}, ofBlue.Objects)
	})
}
