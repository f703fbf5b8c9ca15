package external_test

import (
	"fmt"
	"slices"
	"sync/atomic"
	"testing"
	"time"

	"github.com/muster-cloud/muster/internal/test/outside"
	"github.com/muster-cloud/muster/model"
	"github.com/muster-cloud/muster/registry"
	"github.com/muster-cloud/muster/registry/internal/state"
	"github.com/muster-cloud/muster/registry/internal/test/fixture"
	"github.com/muster-cloud/muster/registry/internal/test/healthtest"
)

func httpAnswer(status, headers string) string {
	return "HTTP/1.1 " + status + "\r\n" + headers + "Content-Length: 0\r\n\r\n"
}

func wantHealth(s *healthtest.ExternalSite, after time.Duration, want model.ServiceHealth) {
	s.T.Helper()
	time.Sleep(after)
	fixture.Equal(s.T, "the health", want, s.Service("svc-1").Health)
}

func result(s *healthtest.ExternalSite) model.CheckResult {
	return s.CheckResults(s.Service("svc-1"))[0]
}

func warningCodes(s *healthtest.ExternalSite) (codes []string) {
	for _, warning := range s.ServiceWarnings(fixture.Ctx, s.Service("svc-1")) {
		codes = append(codes, warning.Code)
	}
	return codes
}

func TestExternal_FollowsRedirectsOnlyWhileItIsNotPublished(t *testing.T) {
	healthtest.WithExternals(t, func(t *testing.T, s *healthtest.ExternalSite) {
		s.Outside.Resolve("shop.example", healthtest.HostAt(2))
		s.Outside.Answer(healthtest.HostAt(1), httpAnswer("302 Found", "Location: http://shop.example/\r\n"))
		s.Outside.Answer(healthtest.HostAt(2), httpAnswer("502 Bad Gateway", ""))
		s.AddServices(healthtest.WithChecks(healthtest.Database(1), model.Check{Kind: model.HTTPCheck}))
		s.WantFeed(time.Second, healthtest.Fresh(1))
		fixture.Equal(t, "dials", 1, s.Outside.Dials.Load())
		fixture.Equal(t, "warnings", []string{model.WarnRedirectUnchecked}, warningCodes(s))
		s.WantCauses()
		s.UpdateAs(fixture.Ctx, model.UpdateServiceInput{ID: "db", RegisterWhenStable: []model.RegistrationSpec{}}, "")
		wantHealth(s, 10*time.Second, model.HealthBad)
		s.UpdateAs(fixture.Ctx, model.UpdateServiceInput{ID: "db", ResetEntries: true}, "")
		s.WantFeed(time.Second, healthtest.Fresh(1))
	})
}

func TestExternal_AnHourlyCheckCountsItsFirstFailures(t *testing.T) {
	healthtest.WithExternals(t, func(t *testing.T, s *healthtest.ExternalSite) {
		hourly := healthtest.WithChecks(healthtest.Database(1), model.Check{Kind: model.HTTPCheck, Interval: time.Hour})
		hourly.RemoveAfter = time.Minute
		s.Outside.Answer(healthtest.HostAt(1), httpAnswer("502 Bad Gateway", ""))
		s.AddServices(hourly)
		wantHealth(s, 5*time.Second, model.HealthUnknown)
		wantHealth(s, 5*time.Second, model.HealthBad)
		time.Sleep(3 * time.Minute)
		s.Outside.Answer(healthtest.HostAt(1), httpAnswer("200 OK", ""))
		wantHealth(s, 3*time.Minute, model.HealthOK)

		s.Outside.Set(outside.Silent, healthtest.HostAt(1))
		hourly.Checks[0].Path = "/other"
		s.UpdateAs(fixture.Ctx, model.UpdateServiceInput{ID: "db", Checks: hourly.Checks}, "")
		if result := result(s); result.Status != model.CheckOK || result.Output != "" || result.At != nil {
			t.Errorf("an edited check has %+v, want its status without its last run", result)
		}
		wantHealth(s, 6*time.Second, model.HealthBad)
	})
}

func TestExternal_AStartPeriodExcusesFailures(t *testing.T) {
	healthtest.WithExternals(t, func(t *testing.T, s *healthtest.ExternalSite) {
		s.Outside.Set(outside.Refuses, healthtest.HostAt(1))
		s.AddServices(healthtest.WithChecks(healthtest.Database(1), model.Check{Kind: model.TCPCheck, Interval: time.Hour, StartPeriod: time.Minute}))
		wantHealth(s, 59*time.Second, model.HealthUnknown)
		wantHealth(s, 12*time.Second, model.HealthBad)
	})
}

func nightlyJob(ttl time.Duration, failAfter int) model.RegisterServiceInput {
	checks := []model.Check{{Name: "alive", Kind: model.TTLCheck, Interval: ttl, FailAfter: failAfter}}
	return model.RegisterServiceInput{Name: "backup", Address: "nas", Checks: checks}
}

func TestLongTTL_OutlastsRestarts(t *testing.T) {
	healthtest.WithExternals(t, func(t *testing.T, s *healthtest.ExternalSite) {
		s.AddServices(nightlyJob(25*time.Hour, 1))
		s.RenewAs(fixture.Ctx, "backup", "")
		reported, head := *result(s).ReportedAt, s.View().Head()
		time.Sleep(time.Minute)
		s.RenewAs(fixture.Ctx, "backup", "")
		fixture.Equal(t, "the head after a second report", head, s.View().Head())

		s.RestartAfter(25*time.Hour - 5*time.Minute)
		fixture.Equal(t, "the time of its last report", reported, *result(s).At)
		wantHealth(s, 8*time.Minute, model.HealthOK)
		wantHealth(s, 2*time.Minute, model.HealthBad)
		causes := fmt.Errorf("%s", s.WhyService(fixture.Ctx, s.Service("svc-1")).Because)
		fixture.WantText(t, causes, ": no status reported for")
		fixture.WantText(t, causes, "last known report")

		s.RenewAs(fixture.Ctx, "backup", "")
		s.RestartAfter(30 * time.Hour)
		wantHealth(s, 4*time.Minute, model.HealthOK)
		s.RenewAs(fixture.Ctx, "backup", "")
		wantHealth(s, 2*time.Minute, model.HealthOK)
	})
}

func TestLongTTL_CountsMissedIntervalsFromItsCreation(t *testing.T) {
	healthtest.WithExternals(t, func(t *testing.T, s *healthtest.ExternalSite) {
		s.AddServices(nightlyJob(healthtest.OneDay, 2))
		s.RestartAfter(47 * time.Hour)
		wantHealth(s, 6*time.Minute, model.HealthUnknown)
		s.RestartAfter(time.Hour)
		wantHealth(s, 6*time.Minute, model.HealthBad)
	})
}

func TestLongTTL_ANewNameEndsNoOutage(t *testing.T) {
	healthtest.WithExternals(t, func(t *testing.T, s *healthtest.ExternalSite) {
		job := healthtest.WithChecks(nightlyJob(healthtest.OneDay, 1), model.Check{Kind: model.TTLCheck, Interval: healthtest.OneDay})
		s.AddServices(job)
		s.RestartAfter(25 * time.Hour)
		wantHealth(s, 6*time.Minute, model.HealthBad)

		job.Checks, job.Replace = nightlyJob(healthtest.OneDay, 1).Checks, true
		s.AddServices(job)
		wantHealth(s, time.Minute, model.HealthBad)
		s.RenewAs(fixture.Ctx, "backup", "")
		wantHealth(s, time.Second, model.HealthOK)
	})
}

func TestLongTTL_CountsFromTheUpgradeOnce(t *testing.T) {
	healthtest.WithExternals(t, func(t *testing.T, s *healthtest.ExternalSite) {
		s.AddServices(nightlyJob(healthtest.OneDay, 1))
		s.RenewAs(fixture.Ctx, "backup", "")
		s.Setup.Opened = nil // a server that checks nothing
		s.RestartAfter(0)
		fixture.Commit(t, s.Registry, func(v state.View, w *state.Writes) error {
			released := v.Service("svc-1").Clone()
			released.CheckResults = []model.CheckResult{{Name: "alive", Status: model.CheckOK, Since: &released.CreatedAt}}
			w.Service(released, "as 0.8.0 stores it")
			return nil
		})
		s.Setup.Opened = healthtest.CheckingHosts(s.Outside)
		for range 2 {
			s.RestartAfter(20 * time.Hour)
			wantHealth(s, 6*time.Minute, model.HealthOK)
		}
		s.RestartAfter(4 * time.Hour)
		wantHealth(s, 6*time.Minute, model.HealthBad)
	})
}

func TestUptime_AnOutageBeginsWithItsFirstFailedRun(t *testing.T) {
	healthtest.WithExternals(t, func(t *testing.T, s *healthtest.ExternalSite) {
		slow := model.Check{Kind: model.TCPCheck, Interval: time.Minute, FailAfter: 3}
		fail := func(host int, span time.Duration) {
			s.Outside.Set(outside.Refuses, healthtest.HostAt(host))
			time.Sleep(span)
			s.Outside.Set(outside.Accepts, healthtest.HostAt(host))
			time.Sleep(time.Minute)
		}
		wantOutages := func(want ...time.Duration) {
			t.Helper()
			var got []time.Duration
			for _, outage := range healthtest.UptimeOf(t, s.Server, "db").Outages {
				got = append(got, outage.Duration.Round(10*time.Second))
			}
			fixture.Equal(t, "the outages", want, got)
		}
		s.AddServices(healthtest.WithChecks(healthtest.Database(1), slow))
		time.Sleep(30 * time.Second)
		fail(1, 2*time.Minute)
		wantOutages()
		fail(1, 5*time.Minute)
		wantOutages(5 * time.Minute)

		s.AddServices(healthtest.WithChecks(healthtest.Database(2), slow))
		s.Outside.Set(outside.Refuses, healthtest.HostAt(1))
		time.Sleep(4 * time.Minute)
		healthtest.Maintain(t, s.Server, model.SetMaintenanceInput{ServiceID: "svc-2", Duration: new(time.Minute)})
		time.Sleep(2 * time.Minute)
		wantOutages(time.Minute, 5*time.Minute)
	})
}

func TestExternal_AlertsNameTheCauseAndNoSecret(t *testing.T) {
	t.Parallel()
	healthtest.WithFaultyCluster(t, func(t *testing.T, p *healthtest.FaultyCluster) {
		hosts := &outside.Hosts{}
		hosts.Set(outside.Refuses, healthtest.HostAt(1))
		hosts.Set(outside.Silent, healthtest.HostAt(2))
		hosts.Answer(healthtest.HostAt(3), httpAnswer("502 PRIVATE", ""))
		hosts.Answer(healthtest.HostAt(4), httpAnswer("200 PRIVATE", ""))
		hosts.Answer(healthtest.HostAt(5), httpAnswer("302 Found", "Location: http://PRIVATE.example/PRIVATE\r\n"))
		const otherPort = "another port"
		cases := [][]string{
			{healthtest.HostAt(1), "connection refused", otherPort},
			{healthtest.HostAt(2), "timed out after 5s while connecting", "firewall", "!" + otherPort},
			{healthtest.HostAt(3), "502 Bad Gateway", "!" + otherPort},
			{healthtest.HostAt(4), "does not contain the expected text", "!" + otherPort},
			{healthtest.HostAt(5), "after that redirect: the host name does not resolve"},
			{"gone.example", "the host name does not resolve", "DNS records", "!" + otherPort},
		}
		var inputs []model.RegisterServiceInput
		var want []string
		for k, c := range cases {
			in := model.RegisterServiceInput{Name: fmt.Sprint("shop", k), Address: c[0], Port: 80}
			in.RegisterWhenStable = []model.RegistrationSpec{}
			inputs = append(inputs, healthtest.WithChecks(in, model.Check{Kind: model.HTTPCheck, Path: "/PRIVATE?key=PRIVATE", Body: "PRIVATE"}))
			want = append(want, fmt.Sprint("problem service/svc-", k+1))
		}
		p.ReachOutside(hosts, inputs...)
		for _, message := range p.WantAlerts(3*time.Minute, want...) {
			p.Has(message, append(cases[slices.Index(want, "problem "+message.Subject)][1:], "!PRIVATE")...)
		}
	})
}

func TestExternal_AWarningWithdrawsNothing(t *testing.T) {
	healthtest.WithExternals(t, func(t *testing.T, s *healthtest.ExternalSite) {
		s.Outside.Answer(healthtest.HostAt(1), "220 ready\r\n")
		s.AddServices(healthtest.WithChecks(healthtest.Database(1), model.Check{Kind: model.TCPCheck, TLS: true}))
		s.WantFeed(time.Minute, healthtest.Fresh(1))
		s.WantCauses("CHECK_WARNING")
		fixture.Equal(t, "outages", 0, len(healthtest.UptimeOf(t, s.Server, "db").Outages))
		fixture.Equal(t, "its cause", model.CauseHandshake, result(s).WarningCause)
	})
}

func TestExternal_WarnsOfChecksThatMisleadOrHarm(t *testing.T) {
	healthtest.WithExternals(t, func(t *testing.T, s *healthtest.ExternalSite) {
		s.AddServices(healthtest.WithChecks(healthtest.Database(1), model.Check{Kind: model.TCPCheck, Port: 3306, Body: "PONG"}))
		fixture.Equal(t, "warnings", []string{model.WarnCheckKeyIgnored, model.WarnCheckBlocked}, warningCodes(s))
	})
}

func TestExternal_KeepsResponseTimesOutOfTheState(t *testing.T) {
	healthtest.WithExternals(t, func(t *testing.T, s *healthtest.ExternalSite) {
		s.AddServices(healthtest.Database(1))
		time.Sleep(time.Minute - time.Millisecond) // each of six steps has a run, whichever slot the service has
		s.Outside.Set(outside.Silent, healthtest.HostAt(1))
		time.Sleep(time.Minute)
		times, err := s.ResponseTimes(s.Service("svc-1"), 10*time.Minute)
		fixture.NoError(t, err)
		fixture.Equal(t, "the runs with an answer", 6, len(times[0].Points))
		fixture.Equal(t, "the duration without an answer", nil, result(s).Duration)
		s.Outside.Set(outside.Accepts, healthtest.HostAt(1))
		wantHealth(s, 20*time.Second, model.HealthOK)
		if result(s).Duration == nil || s.Service("svc-1").CheckResults[0].Duration != nil {
			t.Error("want a duration in memory, and none in the state")
		}
		_, err = s.ResponseTimes(s.Service("svc-1"), 25*time.Hour)
		fixture.WantCode(t, err, model.Invalid)
	})
}

func TestExternal_NewKeysWaitForAllServers(t *testing.T) {
	t.Parallel()
	s := &healthtest.ExternalSite{T: t, Server: fixture.Open(t, fixture.Setup{Opened: func(r *registry.Registry) {
		healthtest.CheckingHosts(&outside.Hosts{})(r)
		r.Servers = olderFollower{format: 33}
	}})}
	s.AddServices(healthtest.Database(1))
	for _, check := range []model.Check{
		{Kind: model.HTTPCheck, MinBytes: 1},
		{Kind: model.TCPCheck, TLS: true, Host: "db.example"},
		{Kind: model.TTLCheck, Interval: 25 * time.Hour},
		{Kind: model.PingCheck},
	} {
		in := healthtest.WithChecks(healthtest.Database(2), check)
		s.RegisterAs(fixture.Ctx, in, model.Conflict)
		s.UpdateAs(fixture.Ctx, model.UpdateServiceInput{ID: "db", Checks: in.Checks}, model.Conflict)
	}
}

func TestExternal_AServerThatCannotPing(t *testing.T) {
	healthtest.WithExternals(t, func(t *testing.T, s *healthtest.ExternalSite) {
		var isDenied atomic.Bool
		s.Setup.Opened = healthtest.Pinging(s.Outside, &isDenied)
		s.RestartAfter(0)
		ping := model.Check{Kind: model.PingCheck}
		s.AddServices(healthtest.WithChecks(healthtest.Database(1), ping), healthtest.WithChecks(healthtest.Database(2), ping))
		s.WantFeed(time.Minute, healthtest.Fresh(1, 2))
		isDenied.Store(true)
		fixture.WantText(t, fixture.ErrOf3(s.RegisterService(fixture.Ctx, healthtest.WithChecks(healthtest.Database(3), ping))), "ping_group_range")
		s.UpdateAs(fixture.Ctx, model.UpdateServiceInput{ID: "svc-1", StableFor: new(time.Second)}, "")
		s.WantFeed(3*time.Minute, healthtest.Fresh(1, 2))
		s.WantCauses("SERVER_CANNOT_PING")
		if up := healthtest.UptimeOf(t, s.Server, "db").Up; up > 80*time.Second {
			t.Errorf("it was up for %s, although it was only checked for a minute", up)
		}
	})
}
