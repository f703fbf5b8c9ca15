package external_test

import (
	"fmt"
	"testing"
	"time"

	"github.com/muster-cloud/muster/internal/test/outside"
	"github.com/muster-cloud/muster/model"
	"github.com/muster-cloud/muster/registry/internal/test/fixture"
	"github.com/muster-cloud/muster/registry/internal/test/healthtest"
)

// largestBurst waits, and returns the most connections that checks have opened within a quarter of a second.
func largestBurst(s *healthtest.ExternalSite, span time.Duration) (largest int64) {
	const step = 250 * time.Millisecond
	for range span / step {
		before := s.Outside.Dials.Load()
		time.Sleep(step)
		largest = max(largest, s.Outside.Dials.Load()-before)
	}
	return largest
}

// The resolver of a small network refuses a burst of queries, and working sites would then fail their checks.
func TestExternal_ChecksDoNotRunInABurst(t *testing.T) {
	healthtest.WithExternals(t, func(t *testing.T, s *healthtest.ExternalSite) {
		const services, allowed = 100, 64 // two slots can overlap
		var addresses []string
		for host := 1; host <= services; host++ {
			s.AddServices(healthtest.Database(host))
			addresses = append(addresses, healthtest.HostAt(host))
		}
		time.Sleep(25 * time.Second)
		if burst := largestBurst(s, 10*time.Second); burst > allowed {
			t.Errorf("after they were registered together, %d checks still run at once, want at most %d", burst, allowed)
		}

		s.Outside.Set(outside.Silent, addresses...)
		time.Sleep(40 * time.Second)
		s.WantCauses("SERVER_CUT_OFF")
		s.Outside.Set(outside.Accepts, addresses...)
		if burst := largestBurst(s, 40*time.Second); burst > allowed {
			t.Errorf("after an outage, %d checks run at once, want at most %d", burst, allowed)
		}
		for number := 1; number <= services; number++ {
			fixture.Equal(t, "the health", model.HealthOK, s.Service(model.ServiceID(fmt.Sprint("svc-", number))).Health)
		}
	})
}
