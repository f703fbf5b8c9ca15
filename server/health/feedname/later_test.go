package feedname_test

import (
	"fmt"
	"slices"
	"testing"
	"testing/synctest"
	"time"

	"github.com/muster-cloud/muster/internal/test/outside"
	"github.com/muster-cloud/muster/internal/test/tier"
	"github.com/muster-cloud/muster/model"
	"github.com/muster-cloud/muster/server/registry/test/fixture"
	"github.com/muster-cloud/muster/server/registry/test/healthtest"
)

// addOthers registers services with names of their own, and returns their addresses.
func addOthers(s *healthtest.ExternalSite, interval time.Duration, hosts ...int) (addresses []string) {
	for _, host := range hosts {
		in := withName(fmt.Sprint("other", host), healthtest.Database(host))
		in.Checks[0].Interval = interval
		s.AddServices(in)
		addresses = append(addresses, in.Address)
	}
	return addresses
}

// wantFilledFor requires that db keeps a number of entries in each second.
func wantFilledFor(s *healthtest.ExternalSite, span time.Duration, entries int) {
	s.T.Helper()
	for range span / time.Second {
		time.Sleep(time.Second)
		synctest.Wait() // the checks of several services fail at this very moment, and commit one after the other
		if got := fixture.Entries(s.T, s.Server, "db"); len(got) != entries {
			s.T.Fatalf("db has %d entries, want %d", len(got), entries)
		}
	}
}

// A service that answers for a minute during a cut-off stays in the feed when it goes silent again, even after a server
// restart, but not once the cut-off is over.
func TestNames_AShortReturnKeepsTheProtection(t *testing.T) {
	tier.Require(t, tier.Full)
	healthtest.WithExternals(t, func(t *testing.T, s *healthtest.ExternalSite) {
		others := addOthers(s, 10*time.Second, 2, 3, 4, 5)
		time.Sleep(7 * time.Second)
		s.AddServices(healthtest.Database(1))
		time.Sleep(time.Minute)
		s.Outside.Set(outside.Silent, append(others, healthtest.HostAt(1))...)
		s.WantFeed(20*time.Minute, healthtest.Stale(1))
		s.Outside.Set(outside.Accepts, healthtest.HostAt(1))
		s.WantFeed(time.Minute, healthtest.Fresh(1))
		s.RestartAfter(time.Second)
		s.Outside.Set(outside.Silent, healthtest.HostAt(1))
		wantFilledFor(s, time.Minute, 1)
		s.WantFeed(20*time.Minute, healthtest.Stale(1))
		s.WantCauses("SERVER_CUT_OFF", "SERVICE_UNHEALTHY")
		s.Outside.Set(outside.Accepts, append(others, healthtest.HostAt(1))...)
		wantFilledFor(s, 30*time.Second, 1)
		s.Outside.Set(outside.Silent, healthtest.HostAt(1))
		s.WantEmptyFeed(16 * time.Second)
	})
}

// A service that kept working when most others went silent leaves the feed when it fails later, and gets its own alert.
func TestNames_AServiceThatOutlastsTheMajorityLeaves(t *testing.T) {
	for name, in := range map[string]model.RegisterServiceInput{
		"dialled":  healthtest.Database(1),
		"reporter": healthtest.Lease(1),
	} {
		t.Run(name, func(t *testing.T) {
			healthtest.WithExternals(t, func(t *testing.T, s *healthtest.ExternalSite) {
				in.RemoveAfter = time.Hour
				s.AddServices(in)
				dead := addOthers(s, 10*time.Second, 2, 3, 4)
				addOthers(s, 10*time.Second, 5)
				reporters := fixture.When(name == "reporter", []int{1})
				renewFor(s, time.Minute, reporters...)
				s.Outside.Set(outside.Silent, dead...)
				renewFor(s, 90*time.Second, reporters...)
				s.WantFeed(0, healthtest.Fresh(1))
				s.Outside.Set(outside.Silent, healthtest.HostAt(1))
				s.WantEmptyFeed(30 * time.Second)
				s.WantEmptyFeed(time.Minute)
				s.WantCauses("SERVER_CUT_OFF", "SERVICE_UNHEALTHY")
			})
		})
	}
}

// A lease that is registered after all others went silent leaves the feed when its TTL expires, and gets its own alert.
func TestNames_ALeaseThatBeginsAfterACrashOfOthersLeaves(t *testing.T) {
	healthtest.WithExternals(t, func(t *testing.T, s *healthtest.ExternalSite) {
		for host, name := range []string{"worker", "worker", "worker", "db"} {
			in := withName(name, healthtest.Lease(host+1))
			in.RemoveAfter = time.Hour
			if name == "db" {
				renewFor(s, 20*time.Second, 1, 2, 3)
				time.Sleep(2 * time.Minute)
			}
			s.AddServices(in)
		}
		renewFor(s, 10*time.Second, 4)
		s.WantFeed(0, healthtest.Fresh(4))
		s.WantEmptyFeed(30 * time.Second)
		s.WantCauses("SERVER_CUT_OFF", "SERVICE_UNHEALTHY")
	})
}

// If most TTL checks expire while a TCP check times out, the service with the TCP check stays in the feed as stale.
func TestNames_AMajorityOfReportersSparesADialledService(t *testing.T) {
	healthtest.WithExternals(t, func(t *testing.T, s *healthtest.ExternalSite) {
		for host := 1; host <= 3; host++ {
			s.AddServices(withName("worker", healthtest.Lease(host)))
		}
		s.AddServices(healthtest.Database(4))
		renewFor(s, 20*time.Second, 1, 2, 3)
		s.Outside.Set(outside.Silent, healthtest.HostAt(4))
		s.WantFeed(30*time.Second, healthtest.Stale(4))
	})
}

// A service that has answered for seven minutes during a cut-off leaves the feed when it goes silent again.
func TestNames_ALongReturnEndsTheProtection(t *testing.T) {
	healthtest.WithExternals(t, func(t *testing.T, s *healthtest.ExternalSite) {
		s.AddServices(healthtest.Database(1))
		others := addOthers(s, 10*time.Second, 2, 3, 4)
		time.Sleep(time.Minute)
		s.Outside.Set(outside.Silent, append(others, healthtest.HostAt(1))...)
		s.WantFeed(time.Minute, healthtest.Stale(1))
		s.Outside.Set(outside.Accepts, healthtest.HostAt(1))
		s.WantFeed(7*time.Minute, healthtest.Fresh(1))
		s.Outside.Set(outside.Silent, healthtest.HostAt(1))
		s.WantEmptyFeed(16 * time.Second)
	})
}

// If the last service of a name goes silent ten minutes after the other three, the feed lists all four as stale.
func TestNames_AnOldDoubtKeepsTheSurvivorOfItsName(t *testing.T) {
	healthtest.WithExternals(t, func(t *testing.T, s *healthtest.ExternalSite) {
		s.AddServices(healthtest.Database(1), healthtest.Database(2), healthtest.Database(3), healthtest.Database(4))
		time.Sleep(time.Minute)
		s.Outside.Set(outside.Silent, healthtest.HostAt(1), healthtest.HostAt(2), healthtest.HostAt(3))
		s.WantFeed(10*time.Minute, healthtest.Fresh(4))
		s.Outside.Set(outside.Silent, healthtest.HostAt(4))
		s.WantFeed(time.Minute, healthtest.Stale(1, 2, 3, 4))
	})
}

// Three silent services stay in the feed until the slow checks of the others have run, and leave at once if those pass,
// or only when their leases expire if those time out too.
func TestNames_SlowChecksVoteWhenTheyHaveRun(t *testing.T) {
	for _, isCutOff := range []bool{true, false} {
		t.Run(fmt.Sprint("cut off ", isCutOff), func(t *testing.T) {
			healthtest.WithExternals(t, func(t *testing.T, s *healthtest.ExternalSite) {
				for host := 1; host <= 3; host++ {
					in := healthtest.Database(host)
					in.RemoveAfter = time.Minute
					s.AddServices(in)
				}
				slow := addOthers(s, 5*time.Minute, 4, 5, 6, 7, 8, 9, 10, 11)
				time.Sleep(time.Second)
				s.Outside.Set(outside.Silent, healthtest.HostAt(1), healthtest.HostAt(2), healthtest.HostAt(3))
				s.Outside.Set(fixture.When(isCutOff, outside.Silent), slow...)
				s.WantFeed(16*time.Second, healthtest.Stale(1, 2, 3))
				wantFilledFor(s, 4*time.Minute, 3)
				s.WantCauses(slices.Repeat([]string{"SERVICE_UNHEALTHY"}, 3)...)
				fixture.Equal(t, "down", true, isInOutage(s, "db"))
				if isCutOff {
					wantFilledFor(s, 6*time.Minute, 3)
					s.WantCauses("SERVER_CUT_OFF")
					s.WantEmptyFeed(2 * time.Minute) // the pause of the leases has ended
					return
				}
				s.WantEmptyFeed(time.Minute)
				time.Sleep(2 * time.Minute)
				fixture.Equal(t, "the lease", model.ServiceRemoved, s.Service("svc-1").Status)
			})
		})
	}
}

// A service that goes silent again after a short return during a cut-off stays stale for five minutes beyond its
// RemoveAfter, and is then removed.
func TestLease_ThatIsSparedPausesForFiveMinutes(t *testing.T) {
	healthtest.WithExternals(t, func(t *testing.T, s *healthtest.ExternalSite) {
		in := healthtest.Database(1)
		in.RemoveAfter = time.Minute
		s.AddServices(in)
		others := addOthers(s, 10*time.Second, 2, 3, 4)
		time.Sleep(time.Minute)
		s.Outside.Set(outside.Silent, append(others, healthtest.HostAt(1))...)
		time.Sleep(3 * time.Minute)
		s.Outside.Set(outside.Accepts, healthtest.HostAt(1))
		time.Sleep(time.Minute)
		s.Outside.Set(outside.Silent, healthtest.HostAt(1))
		s.WantFeed(6*time.Minute, healthtest.Stale(1))
		s.WantEmptyFeed(30 * time.Second)
		fixture.Equal(t, "the lease", model.ServiceRemoved, s.Service("svc-1").Status)
	})
}

// Instances don't resolve a name to a lease that stopped reporting beside a working one, even after that one is
// removed.
func TestNames_ARetiredReporterDoesNotReturn(t *testing.T) {
	healthtest.WithExternals(t, func(t *testing.T, s *healthtest.ExternalSite) {
		old := healthtest.Lease(1)
		old.RemoveAfter = time.Hour
		s.AddServices(old, healthtest.Lease(2))
		renewFor(s, 5*time.Minute, 1, 2)
		renewFor(s, time.Minute, 2)
		fixture.NoError(t, fixture.ErrOf3(s.RemoveService(fixture.Ctx, "svc-2")))
		wantResolved(s, time.Second)
	})
}

// If three leases stop reporting together, all stay in the feed as stale, although one of them fails later than the
// rest.
func TestNames_AMissedReportSupersedesNobody(t *testing.T) {
	healthtest.WithExternals(t, func(t *testing.T, s *healthtest.ExternalSite) {
		patient := healthtest.Lease(3)
		patient.Checks[0].Interval, patient.Checks[0].FailAfter = 32*time.Second, 2
		s.AddServices(healthtest.Lease(1), healthtest.Lease(2), patient)
		renewFor(s, 5*time.Minute, 1, 2, 3)
		s.WantFeed(70*time.Second, healthtest.Stale(1, 2, 3))
	})
}

// Removing by a name that an expired lease and a live service share is a conflict, unless the key owns only one of
// them.
func TestLease_ItsNameRemovesNoLiveNamesake(t *testing.T) {
	healthtest.WithExternals(t, func(t *testing.T, s *healthtest.ExternalSite) {
		s.AddServices(healthtest.InCluster("staging", healthtest.Lease(1)))
		renewFor(s, 10*time.Second, 1)
		own := s.NewCaller("own", model.Registrar, healthtest.OnlyDB())
		s.RegisterAs(own, healthtest.Lease(2), "")
		renewFor(s, 3*time.Minute, 2)
		for _, name := range []model.ServiceID{"db", "main/db"} {
			err := fixture.ErrOf3(s.RemoveService(fixture.Ctx, name))
			fixture.WantCode(t, err, model.Conflict)
			fixture.WantText(t, err, "svc-1 (expired lease) and svc-2")
		}
		s.WantFeed(time.Second, healthtest.Fresh(2))
		fixture.NoError(t, fixture.ErrOf3(s.RemoveService(own, "db"))) // the lost lease is not of that key
		s.WantCauses("SERVICE_UNHEALTHY")
		fixture.NoError(t, fixture.ErrOf3(s.RemoveService(fixture.Ctx, "db")))
		s.WantCauses()
	})
}
