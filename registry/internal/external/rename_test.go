package external_test

import (
	"testing"
	"time"

	"github.com/muster-cloud/muster/model"
	"github.com/muster-cloud/muster/registry/internal/test/fixture"
	"github.com/muster-cloud/muster/registry/internal/test/healthtest"
)

func TestLongTTL_ANewNameKeepsTheDeadline(t *testing.T) {
	for name, hasReported := range map[string]bool{"after a report": true, "before the first report": false} {
		t.Run(name, func(t *testing.T) {
			healthtest.WithExternals(t, func(t *testing.T, s *healthtest.ExternalSite) {
				job, health := nightlyJob(25*time.Hour, 1), model.HealthUnknown
				s.AddServices(job)
				if hasReported {
					s.RenewAs(fixture.Ctx, "backup", "")
					health = model.HealthOK
				}
				s.RestartAfter(24*time.Hour + 50*time.Minute)
				job.Checks[0].Name = "renamed"
				s.UpdateAs(fixture.Ctx, model.UpdateServiceInput{ID: "backup", Checks: job.Checks}, "")
				wantHealth(s, 9*time.Minute, health)
				wantHealth(s, 7*time.Minute, model.HealthBad)
			})
		})
	}
}
