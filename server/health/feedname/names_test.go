package feedname_test

import (
	"context"
	"fmt"
	"slices"
	"testing"
	"testing/synctest"
	"time"

	"github.com/muster-cloud/muster/internal/net/directory"
	"github.com/muster-cloud/muster/internal/test/outside"
	"github.com/muster-cloud/muster/model"
	"github.com/muster-cloud/muster/server/registry/test/fixture"
	"github.com/muster-cloud/muster/server/registry/test/healthtest"
)

func withName(name string, in model.RegisterServiceInput) model.RegisterServiceInput {
	in.Name = name
	return in
}

func renewFor(s *healthtest.ExternalSite, span time.Duration, numbers ...int) {
	for range span / (10 * time.Second) {
		for _, number := range numbers {
			s.RenewAs(fixture.Ctx, model.ServiceID(fmt.Sprint("svc-", number)), "")
		}
		time.Sleep(10 * time.Second)
	}
}

func isInOutage(s *healthtest.ExternalSite, name string) bool {
	uptime := healthtest.UptimeOf(s.T, s.Server, name)
	return uptime != nil && slices.ContainsFunc(uptime.Outages, func(o model.Outage) bool { return o.EndedAt == nil })
}

// If eight of ten leases of a name stop reporting, they leave the feed and the server doesn't count as cut off.
func TestNames_AScaleInIsNoCutOff(t *testing.T) {
	healthtest.WithExternals(t, func(t *testing.T, s *healthtest.ExternalSite) {
		for host := 1; host <= 10; host++ {
			s.AddServices(healthtest.Lease(host))
		}
		renewFor(s, 20*time.Second, 1, 2, 3, 4, 5, 6, 7, 8, 9, 10)
		renewFor(s, 40*time.Second, 1, 2)
		s.WantFeed(0, healthtest.Fresh(1, 2))
		s.WantCauses(slices.Repeat([]string{"SERVICE_UNHEALTHY"}, 8)...)
		renewFor(s, time.Minute, 1, 2)
		s.WantCauses()
	})
}

// If all leases of a name expire, one outage lasts, across a server restart, until a successor registers or the name is
// removed.
func TestNames_ACrashOfAllLeasesIsOneOutage(t *testing.T) {
	for _, end := range []string{"successor", "dismissal"} {
		t.Run(end, func(t *testing.T) {
			healthtest.WithExternals(t, func(t *testing.T, s *healthtest.ExternalSite) {
				s.AddServices(healthtest.Lease(1), healthtest.Lease(2), healthtest.Lease(3))
				renewFor(s, 20*time.Second, 1, 2, 3)
				s.WantFeed(30*time.Second, healthtest.Stale(1, 2, 3))
				fixture.Equal(t, "down while in doubt", true, isInOutage(s, "db"))
				s.WantEmptyFeed(time.Minute)
				s.RenewAs(fixture.Ctx, "svc-1", model.NotFound)
				s.RestartAfter(2 * time.Hour)
				time.Sleep(time.Minute)
				s.WantCauses("SERVICE_UNHEALTHY")
				fixture.Equal(t, "down after the retention", true, isInOutage(s, "db"))
				why, _ := s.Insight.Why(fixture.Ctx, "db", false)
				fixture.Equal(t, "why db", "service svc-1 (db) has expired, and nothing serves main/tcp/db", why.Summary)
				healthtest.NewBoard(t, s.Server, model.HealthFilter{}).WantAgreement()
				if end == "successor" {
					s.AddServices(healthtest.Lease(1))
					renewFor(s, 10*time.Second, 4)
				} else {
					fixture.NoError(t, fixture.ErrOf3(s.RemoveService(fixture.Ctx, "db")))
				}
				time.Sleep(10 * time.Second)
				s.WantCauses()
				fixture.Equal(t, "down at the end", false, isInOutage(s, "db"))
				fixture.Equal(t, "outages", 1, healthtest.UptimeOf(t, s.Server, "db").OutageCount)
			})
		})
	}
}

// If all services are silent for 15 minutes, they stay in the feed as stale, but ten of those minutes count as
// downtime.
func TestNames_ALongSilenceOfAllIsAnOutage(t *testing.T) {
	healthtest.WithExternals(t, func(t *testing.T, s *healthtest.ExternalSite) {
		s.AddServices(healthtest.Database(1), healthtest.Database(2), healthtest.Database(3))
		time.Sleep(time.Minute)
		s.Outside.Set(outside.Silent, healthtest.HostAt(1), healthtest.HostAt(2), healthtest.HostAt(3))
		s.WantFeed(15*time.Minute, healthtest.Stale(1, 2, 3))
		s.WantCauses("SERVER_CUT_OFF")
		fixture.Equal(t, "down", 10*time.Minute, healthtest.UptimeOf(t, s.Server, "db").Down.Round(time.Minute))
	})
}

// A short cut-off counts as no downtime, although a service in maintenance goes silent later than the others.
func TestNames_AMemberInMaintenanceMakesNoCutOffAnOutage(t *testing.T) {
	healthtest.WithExternals(t, func(t *testing.T, s *healthtest.ExternalSite) {
		s.AddServices(healthtest.Database(1), healthtest.Database(2), healthtest.Database(3), healthtest.Database(4))
		healthtest.Maintain(t, s.Server, model.SetMaintenanceInput{ServiceID: "svc-4"})
		time.Sleep(time.Minute)
		hosts := []string{healthtest.HostAt(1), healthtest.HostAt(2), healthtest.HostAt(3), healthtest.HostAt(4)}
		s.Outside.Set(outside.Silent, hosts[:3]...)
		time.Sleep(10 * time.Second)
		s.Outside.Set(outside.Silent, hosts[3])
		s.WantFeed(2*time.Minute, healthtest.Stale(1, 2, 3))
		s.Outside.Set(outside.Accepts, hosts...)
		s.WantFeed(time.Minute, healthtest.Fresh(1, 2, 3))
		fixture.Equal(t, "down", 0, healthtest.UptimeOf(t, s.Server, "db").Down)
	})
}

// A service that goes silent minutes after the majority gets its own alert, and the majority's silence counts as
// downtime.
func TestNames_ADoubtHidesNoLaterFailure(t *testing.T) {
	healthtest.WithExternals(t, func(t *testing.T, s *healthtest.ExternalSite) {
		s.AddServices(healthtest.Database(1), healthtest.Database(2), healthtest.Database(3), withName("mail", healthtest.Database(4)))
		time.Sleep(time.Minute)
		s.Outside.Set(outside.Silent, healthtest.HostAt(1), healthtest.HostAt(2), healthtest.HostAt(3))
		time.Sleep(3 * time.Minute)
		s.Outside.Set(outside.Silent, healthtest.HostAt(4))
		time.Sleep(time.Minute)
		s.WantCauses("SERVER_CUT_OFF", "SERVICE_UNHEALTHY")
		fixture.Equal(t, "down", 4*time.Minute, healthtest.UptimeOf(t, s.Server, "db").Down.Round(time.Minute))
	})
}

// When a name's last service goes silent, the feed lists it as stale beside those that went silent together, but not
// one that died alone earlier, and drops it when it refuses connections.
func TestNames_DeadServicesDoNotDisplaceTheLastOne(t *testing.T) {
	healthtest.WithExternals(t, func(t *testing.T, s *healthtest.ExternalSite) {
		s.AddServices(healthtest.Database(1), healthtest.Database(2), healthtest.Database(3), healthtest.Database(4), healthtest.Database(5))
		time.Sleep(time.Minute)
		s.Outside.Set(outside.Silent, healthtest.HostAt(5))
		time.Sleep(3 * time.Minute)
		s.Outside.Set(outside.Silent, healthtest.HostAt(1), healthtest.HostAt(2), healthtest.HostAt(3))
		s.WantFeed(90*time.Second, healthtest.Fresh(4))
		s.Outside.Set(outside.Silent, healthtest.HostAt(4))
		s.WantFeed(time.Minute, healthtest.Stale(1, 2, 3, 4))
		fixture.Equal(t, "down", true, isInOutage(s, "db"))
		s.RestartAfter(time.Second)
		s.WantFeed(time.Minute, healthtest.Stale(1, 2, 3, 4))
		s.Outside.Set(outside.Refuses, healthtest.HostAt(4))
		s.WantFeed(20*time.Second, healthtest.Stale(1, 2, 3))
	})
}

// If a service that has replaced silent ones goes silent too, it is the only stale entry of its name.
func TestNames_ASuccessorOutlastsTheDoubtAboutOthers(t *testing.T) {
	healthtest.WithExternals(t, func(t *testing.T, s *healthtest.ExternalSite) {
		s.AddServices(healthtest.Database(1), healthtest.Database(2))
		s.AddServices(withName("mail", healthtest.Database(4)), withName("mail", healthtest.Database(5)))
		time.Sleep(time.Minute)
		s.Outside.Set(outside.Silent, healthtest.HostAt(1), healthtest.HostAt(2), healthtest.HostAt(4), healthtest.HostAt(5))
		time.Sleep(time.Minute)
		s.AddServices(healthtest.Database(3))
		s.WantFeed(90*time.Second, healthtest.Fresh(3))
		s.Outside.Set(outside.Silent, healthtest.HostAt(3))
		s.WantFeed(time.Minute, healthtest.Stale(3))
	})
}

// When a cut-off ends and the checks pass one after the other, the name of the last service never loses its entry.
func TestNames_TheEndOfADoubtEmptiesNoName(t *testing.T) {
	healthtest.WithExternals(t, func(t *testing.T, s *healthtest.ExternalSite) {
		for host, name := range []string{"a", "b", "db"} {
			s.AddServices(withName(name, healthtest.Database(host+1)))
			time.Sleep(3 * time.Second)
		}
		s.Outside.Set(outside.Silent, healthtest.HostAt(1), healthtest.HostAt(2), healthtest.HostAt(3))
		s.WantFeed(time.Minute, healthtest.Stale(3))
		s.Outside.Set(outside.Accepts, healthtest.HostAt(1), healthtest.HostAt(2), healthtest.HostAt(3))
		for range 20 {
			time.Sleep(time.Second)
			fixture.WantEntries(t, s.Server, "db", 1)
		}
	})
}

// A flapping service is kept out of the feed while another works, and returns as soon as that one fails.
func TestNames_DampingLastsOnlyWhileAnotherWorks(t *testing.T) {
	healthtest.WithUptime(t, func(s *healthtest.UptimeSite) {
		feed := &healthtest.ExternalSite{Server: s.Server, T: s.T}
		s.AddDatabase(1)
		s.AddDatabase(2)
		for range 8 {
			s.FailFor(time.Second)
		}
		feed.WantFeed(10*time.Second, healthtest.Fresh(2))
		s.ReportDatabase(2, model.CheckCritical)
		feed.WantFeed(time.Second, healthtest.Fresh(1))
	})
}

// wantResolved waits, and compares the hosts to which instances resolve db.main.
func wantResolved(s *healthtest.ExternalSite, after time.Duration, hosts ...int) {
	s.T.Helper()
	time.Sleep(after)
	ctx, cancel := context.WithCancel(fixture.Ctx)
	defer cancel()
	var sent directory.Directory
	s.Traffic.Follow(ctx, func(update *directory.Update) {
		sent.Apply(update)
		cancel()
	})
	var got []int
	records, _ := sent.FeedEntries("db.main")
	for _, record := range records {
		got = append(got, int(record.Address.As4()[3]))
	}
	slices.Sort(got)
	fixture.Equal(s.T, "the hosts that instances get", hosts, got)
}

// Instances still resolve a name to its only service while that is silent and out of the feed, but not before it was
// stable, in maintenance or after a refused connection.
func TestNames_InstancesKeepTheirOnlySilentService(t *testing.T) {
	healthtest.WithExternals(t, func(t *testing.T, s *healthtest.ExternalSite) {
		in := healthtest.Database(1)
		in.StableFor = time.Minute
		s.AddServices(in)
		wantResolved(s, time.Second)
		wantResolved(s, time.Minute+time.Second, 1)
		for _, state := range []outside.State{outside.Silent, outside.Accepts, outside.Silent} {
			s.Outside.Set(state, healthtest.HostAt(1))
			wantResolved(s, 30*time.Second, 1)
			s.WantEmptyFeed(0)
		}
		healthtest.Maintain(t, s.Server, model.SetMaintenanceInput{ServiceID: "db", Duration: new(time.Minute)})
		wantResolved(s, time.Second)
		wantResolved(s, 2*time.Minute, 1)
		for _, state := range []outside.State{outside.Refuses, outside.Silent, outside.Accepts} {
			s.Outside.Set(state, healthtest.HostAt(1))
			wantResolved(s, 30*time.Second)
		}
	})
}

// A silent service that was replaced stays out of the feed after its successor is removed, until it passes its check
// again.
func TestNames_AnOldPrimaryNeverReturns(t *testing.T) {
	for name, promotion := range map[string]time.Duration{"before its check fails": 3 * time.Second, "later": time.Minute} {
		t.Run(name, func(t *testing.T) {
			healthtest.WithExternals(t, func(t *testing.T, s *healthtest.ExternalSite) {
				s.AddServices(healthtest.Database(1), withName("a", healthtest.Database(2)), withName("b", healthtest.Database(3)))
				time.Sleep(time.Minute + time.Second)
				s.Outside.Set(outside.Silent, healthtest.HostAt(1), healthtest.HostAt(2), healthtest.HostAt(3))
				time.Sleep(promotion)
				s.AddServices(healthtest.Database(4))
				s.WantFeed(30*time.Second, healthtest.Fresh(4))
				s.RestartAfter(time.Second)
				fixture.NoError(t, fixture.ErrOf3(s.RemoveService(fixture.Ctx, "svc-4")))
				s.WantEmptyFeed(time.Minute)
				wantResolved(s, 0)
				s.Outside.Set(outside.Accepts, healthtest.HostAt(1))
				s.WantFeed(20*time.Second, healthtest.Fresh(1))
			})
		})
	}
}

// A name that nothing serves in prod is a critical outage, although a service of that name works in staging.
func TestNames_StagingHidesNoOutage(t *testing.T) {
	for _, status := range []model.CheckStatus{model.CheckCritical, model.CheckWarning} {
		t.Run(string(status), func(t *testing.T) {
			healthtest.WithExternals(t, func(t *testing.T, s *healthtest.ExternalSite) {
				s.AddServices(healthtest.InCluster("staging", healthtest.Database(1)), healthtest.InCluster("prod", healthtest.Lease(2)))
				renewFor(s, 10*time.Second, 2)
				service, err := s.ReportCheck(fixture.Ctx, model.ReportCheckInput{ServiceID: "svc-2", Check: "alive", Status: status})
				fixture.NoError(t, err)
				time.Sleep(10 * time.Second)
				fixture.Equal(t, "down", true, isInOutage(s, "db"))
				fixture.Equal(t, "the reason", "nothing serves prod/tcp/db", s.Insight.GroupOf(fixture.Ctx, service).Reason)
				fixture.Equal(t, "the problem", model.SeverityCritical, s.Insight.WhyCluster(fixture.Ctx).Problems[0].Severity)
			})
		})
	}
}

// addSites registers a site with its own host name for each of some hosts.
func addSites(s *healthtest.ExternalSite, hosts ...int) (names []string) {
	for k, host := range hosts {
		in := withName(fmt.Sprint("site", k), healthtest.Database(host))
		in.Address = in.Name + ".example"
		s.Outside.Resolve(in.Address, healthtest.HostAt(host))
		s.AddServices(in)
		names = append(names, in.Address)
	}
	time.Sleep(time.Minute)
	return names
}

// Three silent host names of one address count as three failures and not as a cut-off, also after a server restart.
func TestNames_OneMachineWithThreeHostNamesIsNoMajority(t *testing.T) {
	healthtest.WithExternals(t, func(t *testing.T, s *healthtest.ExternalSite) {
		addSites(s, 1, 1, 1, 2, 3)
		s.Outside.Set(outside.Silent, healthtest.HostAt(1))
		for range 2 {
			time.Sleep(20 * time.Second)
			s.WantCauses(slices.Repeat([]string{"SERVICE_UNHEALTHY"}, 3)...)
			fixture.Equal(t, "down", true, isInOutage(s, "site0"))
			s.RestartAfter(time.Second)
		}
	})
}

// If all host names go silent together, there is one cut-off alert, although they resolve to only two addresses.
func TestNames_ADeadResolverIsOneProblem(t *testing.T) {
	healthtest.WithExternals(t, func(t *testing.T, s *healthtest.ExternalSite) {
		s.Outside.Set(outside.Silent, addSites(s, 1, 1, 1, 1, 2, 2)...)
		for range 2 {
			time.Sleep(10 * time.Minute)
			s.WantCauses("SERVER_CUT_OFF")
			s.RestartAfter(time.Second)
		}
	})
}

// Three services that go silent together stay in the feed without an outage, although four hourly checks last passed.
func TestNames_SlowChecksDoNotOutvoteADoubt(t *testing.T) {
	healthtest.WithExternals(t, func(t *testing.T, s *healthtest.ExternalSite) {
		for host := 1; host <= 7; host++ {
			in := healthtest.Database(host)
			if host > 3 {
				in.Name, in.Checks[0].Interval = "hourly", time.Hour
			}
			s.AddServices(in)
		}
		time.Sleep(time.Minute)
		s.Outside.Set(outside.Silent, healthtest.HostAt(1), healthtest.HostAt(2), healthtest.HostAt(3))
		s.WantFeed(time.Minute, healthtest.Stale(1, 2, 3))
		fixture.Equal(t, "down", false, isInOutage(s, "db"))
	})
}

// When a cut-off ends, a stale service is checked without waiting for its interval, and becomes fresh or leaves the
// feed.
func TestNames_TheEndOfAMajorityRunsTheChecksAtOnce(t *testing.T) {
	for state, want := range map[outside.State]healthtest.FeedHosts{
		outside.Accepts: healthtest.Fresh(3),
		outside.Silent:  nil,
	} {
		t.Run(fmt.Sprint("feed ", want), func(t *testing.T) {
			healthtest.WithExternals(t, func(t *testing.T, s *healthtest.ExternalSite) {
				slow := healthtest.Database(3)
				slow.Checks[0].Interval = 4 * time.Minute
				s.AddServices(withName("a", healthtest.Database(1)), withName("b", healthtest.Database(2)), slow)
				time.Sleep(time.Minute)
				s.Outside.Set(outside.Silent, healthtest.HostAt(1), healthtest.HostAt(2), healthtest.HostAt(3))
				s.WantFeed(4*time.Minute, healthtest.Stale(3))
				s.Outside.Set(outside.Accepts, healthtest.HostAt(1), healthtest.HostAt(2))
				s.Outside.Set(state, healthtest.HostAt(3))
				s.WantFeed(20*time.Second, want)
			})
		})
	}
}

// The alert of a name's last lease stays open after the lease has expired, until its own key, and no other registrar,
// removes it.
func TestLease_TheLastOneKeepsItsAlertUntilItsOwnerEndsIt(t *testing.T) {
	t.Parallel()
	healthtest.WithFaultyCluster(t, func(t *testing.T, p *healthtest.FaultyCluster) {
		s, in := p.ReachOutside(&outside.Hosts{}), healthtest.Lease(1)
		own, other := s.NewCaller("own", model.Registrar, healthtest.OnlyDB()), s.NewCaller("other", model.Registrar, healthtest.OnlyDB())
		in.RemoveAfter = 3 * time.Minute
		s.RegisterAs(own, in, "")
		s.RenewAs(own, "db", "")
		p.WantAlerts(3*time.Minute, "problem service/svc-1")
		p.WantAlerts(5 * time.Minute)
		fixture.Equal(t, "the lease", model.ServiceRemoved, s.Service("svc-1").Status)
		fixture.WantCode(t, fixture.ErrOf3(s.RemoveService(other, "svc-1")), model.Forbidden)
		fixture.NoError(t, fixture.ErrOf3(s.RemoveService(own, "svc-1")))
		p.Has(p.WantAlerts(3*time.Minute, "resolved service/svc-1")[0].Summary, "nothing serves main/tcp/db")
	})
}

// If a name's last lease expires inside an instance, the name is down, and its alert ends when the instance is
// terminated.
func TestLease_InAnInstanceIsAnOutageUntilThatIsTerminated(t *testing.T) {
	t.Parallel()
	synctest.Test(t, func(t *testing.T) {
		h := fixture.NewHost(t, fixture.Setup{})
		s, in := &healthtest.ExternalSite{Server: h.Server, T: t}, healthtest.InCluster("prod", healthtest.Lease(1))
		in.Address, in.InstanceID, in.Checks[0].Name = "", h.TheInstance.ID, "c"
		in.Checks[0].Kind, in.Checks[0].Port = model.TCPCheck, 80 // so that its node runs it
		in.RegisterWhenStable[0].Address = healthtest.HostAt(1)
		service := s.RegisterAs(fixture.Ctx, in, "")
		healthtest.ReportRun(t, h, service, model.CheckResult{Status: model.CheckOK}, 3)
		healthtest.ReportRun(t, h, service, model.CheckResult{Status: model.CheckCritical}, 90)
		fixture.Equal(t, "the lease", model.ServiceRemoving, h.Service(service.ID).Status)
		s.WantCauses("SERVICE_UNHEALTHY")
		fixture.Equal(t, "down", true, isInOutage(s, "db"))
		fixture.NoError(t, fixture.ErrOf3(h.Fleet.TerminateInstance(fixture.Ctx, in.InstanceID)))
		time.Sleep(3 * time.Second)
		s.WantCauses()
	})
}
