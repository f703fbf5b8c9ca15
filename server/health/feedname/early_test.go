package feedname_test

import (
	"slices"
	"testing"
	"time"

	"github.com/muster-cloud/muster/internal/test/outside"
	"github.com/muster-cloud/muster/server/registry/test/fixture"
	"github.com/muster-cloud/muster/server/registry/test/healthtest"
)

// addQuickBackends registers db on the hosts 1 to 4, with checks that notice a silence sooner than the default ones.
func addQuickBackends(s *healthtest.ExternalSite) (addresses []string) {
	for host := 1; host <= 4; host++ {
		in := healthtest.Database(host)
		in.Checks[0].Interval, in.Checks[0].Timeout = 5*time.Second, time.Second
		s.AddServices(in)
		addresses = append(addresses, in.Address)
	}
	return addresses
}

// When the server is cut off, services with quick checks never leave the feed, although most others are checked less
// often.
func TestNames_DefaultChecksDoNotDelayTheProtectionOfQuickOnes(t *testing.T) {
	healthtest.WithExternals(t, func(_ *testing.T, s *healthtest.ExternalSite) {
		backends := addQuickBackends(s)
		sites := addOthers(s, 10*time.Second, 5, 6, 7, 8, 9, 10)
		// The checks run at each full five seconds. A cut-off at that very moment would hit only some of these runs, and
		// the backends that have passed would then take the place of the others for one interval.
		time.Sleep(time.Minute + time.Second)

		s.Outside.Set(outside.Silent, slices.Concat(backends, sites)...)
		wantFilledFor(s, 30*time.Second, 4)
		s.WantCauses("SERVER_CUT_OFF")
	})
}

// While the sites abstain, the entries of backends that have really died stay as STALE. The outage counts at once.
func TestNames_AbstainingChecksDoNotDelayARealOutage(t *testing.T) {
	healthtest.WithExternals(t, func(t *testing.T, s *healthtest.ExternalSite) {
		backends := addQuickBackends(s)
		addOthers(s, 10*time.Second, 5, 6, 7, 8, 9, 10)
		time.Sleep(time.Minute)

		s.Outside.Set(outside.Silent, backends...)
		time.Sleep(7 * time.Second) // one interval and one timeout of the backends' checks
		s.WantCauses(slices.Repeat([]string{"SERVICE_UNHEALTHY"}, 4)...)
		s.WantEmptyFeed(15 * time.Second)
		fixture.Equal(t, "down", true, isInOutage(s, "db"))
	})
}
