package problems_test

import (
	"testing"
	"time"

	"github.com/muster-cloud/muster/model"
	"github.com/muster-cloud/muster/registry/internal/test/fixture"
)

func TestLongTTL_ANewNameKeepsTheDeadline(t *testing.T) {
	for name, hasReported := range map[string]bool{"after a report": true, "before the first report": false} {
		t.Run(name, func(t *testing.T) {
			withExternals(t, func(t *testing.T, s *externalSite) {
				job, health := nightlyJob(25*time.Hour, 1), model.HealthUnknown
				s.add(job)
				if hasReported {
					s.renewAs(fixture.Ctx, "backup", "")
					health = model.HealthOK
				}
				s.restartAfter(24*time.Hour + 50*time.Minute)
				job.Checks[0].Name = "renamed"
				s.updateAs(fixture.Ctx, model.UpdateServiceInput{ID: "backup", Checks: job.Checks}, "")
				s.wantHealth(9*time.Minute, health)
				s.wantHealth(7*time.Minute, model.HealthBad)
			})
		})
	}
}
