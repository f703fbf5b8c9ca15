package problems_test

import (
	"fmt"
	"testing"
	"time"

	"github.com/muster-cloud/muster/internal/test/outside"
	"github.com/muster-cloud/muster/model"
	"github.com/muster-cloud/muster/registry/internal/test/fixture"
)

// largestBurst waits, and returns the most connections that checks have opened within a quarter of a second.
func (s *externalSite) largestBurst(span time.Duration) (largest int64) {
	const step = 250 * time.Millisecond
	for range span / step {
		before := s.hosts.Dials.Load()
		time.Sleep(step)
		largest = max(largest, s.hosts.Dials.Load()-before)
	}
	return largest
}

// The resolver of a small network refuses a burst of queries, and working sites would then fail their checks.
func TestExternal_ChecksDoNotRunInABurst(t *testing.T) {
	withExternals(t, func(t *testing.T, s *externalSite) {
		const services, allowed = 40, 10
		var addresses []string
		for host := 1; host <= services; host++ {
			s.add(database(host))
			addresses = append(addresses, hostAt(host))
		}
		time.Sleep(25 * time.Second)
		if burst := s.largestBurst(10 * time.Second); burst > allowed {
			t.Errorf("after they were registered together, %d checks still run at once, want at most %d", burst, allowed)
		}

		s.hosts.Set(outside.Silent, addresses...)
		time.Sleep(40 * time.Second)
		s.wantCauses("SERVER_CUT_OFF")
		s.hosts.Set(outside.Accepts, addresses...)
		if burst := s.largestBurst(40 * time.Second); burst > allowed {
			t.Errorf("after an outage, %d checks run at once, want at most %d", burst, allowed)
		}
		for number := 1; number <= services; number++ {
			fixture.Equal(t, "the health", model.HealthOK, s.Service(model.ServiceID(fmt.Sprint("svc-", number))).Health)
		}
	})
}
