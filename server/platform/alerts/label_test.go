package alerts_test

import (
	"testing"
	"time"

	"github.com/muster-cloud/muster/model"
	"github.com/muster-cloud/muster/server/registry/test/fixture"
	"github.com/muster-cloud/muster/server/registry/test/healthtest"
)

// A receiver routes by labels, so the all-clear has the labels of its alert even if the subject is gone by then.
func TestAlerts_HaveTheLabelsOfTheirSubject(t *testing.T) {
	t.Parallel()
	fixture.WithAlerts(t, func(t *testing.T, a *fixture.AlertCluster) {
		shop := model.Map{"team": "shop"}
		healthtest.StartApps(a, 1, func(_ int, in *model.DeployAppInput) { in.Labels = shop })

		a.Acts["a0"] = "sick"
		fixture.Equal(t, "the labels of the alert", shop, a.WantAlerts(90*time.Second, "problem app/a0")[0].Labels)

		fixture.NoError(t, fixture.ErrOf3(a.RemoveApp(fixture.Ctx, "app-1")))
		fixture.Equal(t, "the labels of the all-clear", shop, a.WantAlerts(2*time.Minute, "resolved app/a0")[0].Labels)
	})
}
