package apporder_test

import (
	"context"
	"log/slog"
	"slices"
	"testing"
	"testing/synctest"
	"time"

	"github.com/muster-cloud/muster/agent/driver"
	"github.com/muster-cloud/muster/agent/internal/apporder"
	"github.com/muster-cloud/muster/model"
)

// planRecorder is a host that accepts each plan.
type planRecorder struct{ plans []string }

func (h *planRecorder) PlanShutdown(_ context.Context, plan []byte) error {
	h.plans = append(h.plans, string(plan))
	return nil
}

// A shutdown stops only deployed services, so a registration changes neither the order nor a grace period.
func TestTracker_PlansOnlyForServicesThatAShutdownStops(t *testing.T) {
	const original = `{"needs":{"shop/web":{"shop/db":true}},"graces":{"db":7,"web":7},"grace":7}`
	for _, c := range []struct {
		name      string
		added     model.ServiceAssignment
		wantPlans []string
	}{
		{
			name:      "a registered service",
			added:     model.ServiceAssignment{ID: "new", Announced: true},
			wantPlans: []string{original},
		},
		{
			name:  "a deployed service",
			added: model.ServiceAssignment{ID: "new"},
			wantPlans: []string{
				original, `{"needs":{"shop/web":{"shop/db":true}},"graces":{"db":7,"new":7,"web":7},"grace":7}`,
			},
		},
		{
			name:  "a deployed service that a restored server only watches",
			added: model.ServiceAssignment{ID: "new", Announced: true, Runtime: model.Runtime{StopGrace: new(time.Duration(9))}},
			wantPlans: []string{
				original, `{"needs":{"shop/web":{"shop/db":true}},"graces":{"db":7,"new":9,"web":7},"grace":7}`,
			},
		},
	} {
		t.Run(c.name, func(t *testing.T) {
			synctest.Test(t, func(t *testing.T) {
				host := &planRecorder{}
				tracker := apporder.NewTracker(apporder.Options{Host: host, Grace: 7, Logger: slog.New(slog.DiscardHandler)})
				running := []driver.Status{{State: driver.Running, Spec: driver.Spec{Project: "shop"}}}
				_ = tracker.ApplyDirectory(t.Context(), "", webNeeds("db", true))
				tracker.SetInstances(assign("web", "db"), running)
				go func() { _ = tracker.Run(t.Context()) }()
				synctest.Wait()

				desired := assign("web", "db")
				desired.Instances[0].Services = append(desired.Instances[0].Services, &c.added)
				tracker.SetInstances(desired, running)
				synctest.Wait()

				if !slices.Equal(host.plans, c.wantPlans) {
					t.Errorf("plans = %q, want %q", host.plans, c.wantPlans)
				}
			})
		})
	}
}
