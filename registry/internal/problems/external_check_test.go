package problems_test

import (
	"fmt"
	"slices"
	"sync/atomic"
	"testing"
	"time"

	"github.com/muster-cloud/muster/internal/externalcheck"
	"github.com/muster-cloud/muster/internal/test/outside"
	"github.com/muster-cloud/muster/model"
	"github.com/muster-cloud/muster/registry"
	"github.com/muster-cloud/muster/registry/internal/state"
	"github.com/muster-cloud/muster/registry/internal/test/fixture"
)

// withChecks gives a service one check, which is named c.
func withChecks(in model.RegisterServiceInput, check model.Check) model.RegisterServiceInput {
	check.Name = "c"
	in.Checks = []model.Check{check}
	return in
}

func httpAnswer(status, headers string) string {
	return "HTTP/1.1 " + status + "\r\n" + headers + "Content-Length: 0\r\n\r\n"
}

func (s *externalSite) wantHealth(after time.Duration, want model.ServiceHealth) {
	s.t.Helper()
	time.Sleep(after)
	fixture.Equal(s.t, "the health", want, s.Service("svc-1").Health)
}

func (s *externalSite) result() model.CheckResult { return s.CheckResults(s.Service("svc-1"))[0] }

func (s *externalSite) warningCodes() (codes []string) {
	for _, warning := range s.ServiceWarnings(fixture.Ctx, s.Service("svc-1")) {
		codes = append(codes, warning.Code)
	}
	return codes
}

func TestExternal_FollowsRedirectsOnlyWhileItIsNotPublished(t *testing.T) {
	withExternals(t, func(t *testing.T, s *externalSite) {
		s.hosts.Resolve("shop.example", hostAt(2))
		s.hosts.Answer(hostAt(1), httpAnswer("302 Found", "Location: http://shop.example/\r\n"))
		s.hosts.Answer(hostAt(2), httpAnswer("502 Bad Gateway", ""))
		s.add(withChecks(database(1), model.Check{Kind: model.HTTPCheck}))
		s.wantFeed(time.Second, "1")
		fixture.Equal(t, "dials", 1, s.hosts.Dials.Load())
		fixture.Equal(t, "warnings", []string{model.WarnRedirectUnchecked}, s.warningCodes())
		s.wantCauses()
		s.updateAs(fixture.Ctx, model.UpdateServiceInput{ID: "db", RegisterWhenStable: []model.RegistrationSpec{}}, "")
		s.wantHealth(10*time.Second, model.HealthBad)
		s.updateAs(fixture.Ctx, model.UpdateServiceInput{ID: "db", ResetEntries: true}, "")
		s.wantFeed(time.Second, "1")
	})
}

func TestExternal_AnHourlyCheckCountsItsFirstFailures(t *testing.T) {
	withExternals(t, func(t *testing.T, s *externalSite) {
		hourly := withChecks(database(1), model.Check{Kind: model.HTTPCheck, Interval: time.Hour})
		hourly.RemoveAfter = time.Minute
		s.hosts.Answer(hostAt(1), httpAnswer("502 Bad Gateway", ""))
		s.add(hourly)
		s.wantHealth(5*time.Second, model.HealthUnknown)
		s.wantHealth(5*time.Second, model.HealthBad)
		time.Sleep(3 * time.Minute)
		s.hosts.Answer(hostAt(1), httpAnswer("200 OK", ""))
		s.wantHealth(3*time.Minute, model.HealthOK)

		s.hosts.Set(outside.Silent, hostAt(1))
		hourly.Checks[0].Path = "/other"
		s.updateAs(fixture.Ctx, model.UpdateServiceInput{ID: "db", Checks: hourly.Checks}, "")
		if result := s.result(); result.Status != model.CheckOK || result.Output != "" || result.At != nil {
			t.Errorf("an edited check has %+v, want its status without its last run", result)
		}
		s.wantHealth(6*time.Second, model.HealthBad)
	})
}

func TestExternal_AStartPeriodExcusesFailures(t *testing.T) {
	withExternals(t, func(t *testing.T, s *externalSite) {
		s.hosts.Set(outside.Refuses, hostAt(1))
		s.add(withChecks(database(1), model.Check{Kind: model.TCPCheck, Interval: time.Hour, StartPeriod: time.Minute}))
		s.wantHealth(59*time.Second, model.HealthUnknown)
		s.wantHealth(12*time.Second, model.HealthBad)
	})
}

func nightlyJob(ttl time.Duration, failAfter int) model.RegisterServiceInput {
	checks := []model.Check{{Name: "alive", Kind: model.TTLCheck, Interval: ttl, FailAfter: failAfter}}
	return model.RegisterServiceInput{Name: "backup", Address: "nas", Checks: checks}
}

func TestLongTTL_OutlastsRestarts(t *testing.T) {
	withExternals(t, func(t *testing.T, s *externalSite) {
		s.add(nightlyJob(25*time.Hour, 1))
		s.renewAs(fixture.Ctx, "backup", "")
		reported, head := *s.result().ReportedAt, s.View().Head()
		time.Sleep(time.Minute)
		s.renewAs(fixture.Ctx, "backup", "")
		fixture.Equal(t, "the head after a second report", head, s.View().Head())

		s.restartAfter(25*time.Hour - 5*time.Minute)
		fixture.Equal(t, "the time of its last report", reported, *s.result().At)
		s.wantHealth(8*time.Minute, model.HealthOK)
		s.wantHealth(2*time.Minute, model.HealthBad)
		causes := fmt.Errorf("%s", s.WhyService(fixture.Ctx, s.Service("svc-1")).Because)
		fixture.WantText(t, causes, ": no status reported for")
		fixture.WantText(t, causes, "last known report")

		s.renewAs(fixture.Ctx, "backup", "")
		s.restartAfter(30 * time.Hour)
		s.wantHealth(4*time.Minute, model.HealthOK)
		s.renewAs(fixture.Ctx, "backup", "")
		s.wantHealth(2*time.Minute, model.HealthOK)
	})
}

func TestLongTTL_CountsMissedIntervalsFromItsCreation(t *testing.T) {
	withExternals(t, func(t *testing.T, s *externalSite) {
		s.add(nightlyJob(oneDay, 2))
		s.restartAfter(47 * time.Hour)
		s.wantHealth(6*time.Minute, model.HealthUnknown)
		s.restartAfter(time.Hour)
		s.wantHealth(6*time.Minute, model.HealthBad)
	})
}

func TestLongTTL_ANewNameEndsNoOutage(t *testing.T) {
	withExternals(t, func(t *testing.T, s *externalSite) {
		job := withChecks(nightlyJob(oneDay, 1), model.Check{Kind: model.TTLCheck, Interval: oneDay})
		s.add(job)
		s.restartAfter(25 * time.Hour)
		s.wantHealth(6*time.Minute, model.HealthBad)

		job.Checks, job.Replace = nightlyJob(oneDay, 1).Checks, true
		s.add(job)
		s.wantHealth(time.Minute, model.HealthBad)
		s.renewAs(fixture.Ctx, "backup", "")
		s.wantHealth(time.Second, model.HealthOK)
	})
}

func TestLongTTL_CountsFromTheUpgradeOnce(t *testing.T) {
	withExternals(t, func(t *testing.T, s *externalSite) {
		s.add(nightlyJob(oneDay, 1))
		s.renewAs(fixture.Ctx, "backup", "")
		s.setup.Opened = nil // a server that checks nothing
		s.restartAfter(0)
		fixture.Commit(t, s.Registry, func(v state.View, w *state.Writes) error {
			released := v.Service("svc-1").Clone()
			released.CheckResults = []model.CheckResult{{Name: "alive", Status: model.CheckOK, Since: &released.CreatedAt}}
			w.Service(released, "as 0.8.0 stores it")
			return nil
		})
		s.setup.Opened = checking(s.hosts)
		for range 2 {
			s.restartAfter(20 * time.Hour)
			s.wantHealth(6*time.Minute, model.HealthOK)
		}
		s.restartAfter(4 * time.Hour)
		s.wantHealth(6*time.Minute, model.HealthBad)
	})
}

func TestUptime_AnOutageBeginsWithItsFirstFailedRun(t *testing.T) {
	withExternals(t, func(t *testing.T, s *externalSite) {
		slow := model.Check{Kind: model.TCPCheck, Interval: time.Minute, FailAfter: 3}
		fail := func(host int, span time.Duration) {
			s.hosts.Set(outside.Refuses, hostAt(host))
			time.Sleep(span)
			s.hosts.Set(outside.Accepts, hostAt(host))
			time.Sleep(time.Minute)
		}
		wantOutages := func(want ...time.Duration) {
			t.Helper()
			var got []time.Duration
			for _, outage := range uptimeOf(t, s.Server, "db").Outages {
				got = append(got, outage.Duration.Round(10*time.Second))
			}
			fixture.Equal(t, "the outages", want, got)
		}
		s.add(withChecks(database(1), slow))
		time.Sleep(30 * time.Second)
		fail(1, 2*time.Minute)
		wantOutages()
		fail(1, 5*time.Minute)
		wantOutages(5 * time.Minute)

		s.add(withChecks(database(2), slow))
		s.hosts.Set(outside.Refuses, hostAt(1))
		time.Sleep(4 * time.Minute)
		maintain(t, s.Server, model.SetMaintenanceInput{ServiceID: "svc-2", Duration: new(time.Minute)})
		time.Sleep(2 * time.Minute)
		wantOutages(time.Minute, 5*time.Minute)
	})
}

func TestExternal_AlertsNameTheCauseAndNoSecret(t *testing.T) {
	t.Parallel()
	withTrouble(t, func(t *testing.T, p *faultyCluster) {
		hosts := &outside.Hosts{}
		hosts.Set(outside.Refuses, hostAt(1))
		hosts.Set(outside.Silent, hostAt(2))
		hosts.Answer(hostAt(3), httpAnswer("502 PRIVATE", ""))
		hosts.Answer(hostAt(4), httpAnswer("200 PRIVATE", ""))
		hosts.Answer(hostAt(5), httpAnswer("302 Found", "Location: http://PRIVATE.example/PRIVATE\r\n"))
		const otherPort = "another port"
		cases := [][]string{
			{hostAt(1), "connection refused", otherPort},
			{hostAt(2), "timed out after 5s while connecting", "firewall", "!" + otherPort},
			{hostAt(3), "502 Bad Gateway", "!" + otherPort},
			{hostAt(4), "does not contain the expected text", "!" + otherPort},
			{hostAt(5), "after that redirect: the host name does not resolve"},
			{"gone.example", "the host name does not resolve", "DNS records", "!" + otherPort},
		}
		var inputs []model.RegisterServiceInput
		var want []string
		for k, c := range cases {
			in := model.RegisterServiceInput{Name: fmt.Sprint("shop", k), Address: c[0], Port: 80}
			in.RegisterWhenStable = []model.RegistrationSpec{}
			inputs = append(inputs, withChecks(in, model.Check{Kind: model.HTTPCheck, Path: "/PRIVATE?key=PRIVATE", Body: "PRIVATE"}))
			want = append(want, fmt.Sprint("problem service/svc-", k+1))
		}
		p.reachOutside(hosts, inputs...)
		for _, message := range p.WantAlerts(3*time.Minute, want...) {
			p.Has(message, append(cases[slices.Index(want, "problem "+message.Subject)][1:], "!PRIVATE")...)
		}
	})
}

func TestExternal_AWarningWithdrawsNothing(t *testing.T) {
	withExternals(t, func(t *testing.T, s *externalSite) {
		s.hosts.Answer(hostAt(1), "220 ready\r\n")
		s.add(withChecks(database(1), model.Check{Kind: model.TCPCheck, TLS: true}))
		s.wantFeed(time.Minute, "1")
		s.wantCauses("CHECK_WARNING")
		fixture.Equal(t, "outages", 0, len(uptimeOf(t, s.Server, "db").Outages))
		fixture.Equal(t, "its cause", model.CauseHandshake, s.result().WarningCause)
	})
}

func TestExternal_WarnsOfChecksThatMisleadOrHarm(t *testing.T) {
	withExternals(t, func(t *testing.T, s *externalSite) {
		s.add(withChecks(database(1), model.Check{Kind: model.TCPCheck, Port: 3306, Body: "PONG"}))
		fixture.Equal(t, "warnings", []string{model.WarnCheckKeyIgnored, model.WarnCheckBlocked}, s.warningCodes())
	})
}

func TestExternal_KeepsResponseTimesOutOfTheState(t *testing.T) {
	withExternals(t, func(t *testing.T, s *externalSite) {
		s.add(database(1))
		time.Sleep(time.Minute - time.Millisecond) // each of six steps has a run, whichever slot the service has
		s.hosts.Set(outside.Silent, hostAt(1))
		time.Sleep(time.Minute)
		times, err := s.ResponseTimes(s.Service("svc-1"), 10*time.Minute)
		fixture.WantCode(t, err, "")
		fixture.Equal(t, "the runs with an answer", 6, len(times[0].Points))
		fixture.Equal(t, "the duration without an answer", nil, s.result().Duration)
		s.hosts.Set(outside.Accepts, hostAt(1))
		s.wantHealth(20*time.Second, model.HealthOK)
		if s.result().Duration == nil || s.Service("svc-1").CheckResults[0].Duration != nil {
			t.Error("want a duration in memory, and none in the state")
		}
		_, err = s.ResponseTimes(s.Service("svc-1"), 25*time.Hour)
		fixture.WantCode(t, err, model.Invalid)
	})
}

func TestExternal_NewKeysWaitForAllServers(t *testing.T) {
	t.Parallel()
	s := &externalSite{t: t, Server: fixture.Open(t, fixture.Setup{Opened: func(r *registry.Registry) {
		checking(&outside.Hosts{})(r)
		r.Servers = olderFollower{format: 33}
	}})}
	s.add(database(1))
	for _, check := range []model.Check{
		{Kind: model.HTTPCheck, MinBytes: 1},
		{Kind: model.TCPCheck, TLS: true, Host: "db.example"},
		{Kind: model.TTLCheck, Interval: 25 * time.Hour},
		{Kind: model.PingCheck},
	} {
		in := withChecks(database(2), check)
		s.registerAs(fixture.Ctx, in, model.Conflict)
		s.updateAs(fixture.Ctx, model.UpdateServiceInput{ID: "db", Checks: in.Checks}, model.Conflict)
	}
}

// pingChecker opens a TCP connection in the place of each ping, and reports a denial as the real one does.
type pingChecker struct {
	model.ExternalChecker
	isDenied *atomic.Bool
}

func (c pingChecker) CanPing() bool { return !c.isDenied.Load() }

func (c pingChecker) Results() []model.CheckResult {
	results := c.ExternalChecker.Results()
	if c.isDenied.Load() {
		results[0].WarningCause, results[0].Warning = model.CauseCannotPing, "the server may not send ICMP echoes"
	}
	return results
}

func pinging(hosts *outside.Hosts, isDenied *atomic.Bool) func(*registry.Registry) {
	return func(r *registry.Registry) {
		r.NewChecker = func(checks model.ExternalChecks) model.ExternalChecker {
			checks.Service = checks.Service.Clone()
			checks.Service.Checks = []model.Check{{Name: "c", Kind: model.TCPCheck}}
			return pingChecker{externalcheck.Network(hosts.Dial).NewChecker(checks), isDenied}
		}
	}
}

func TestExternal_AServerThatCannotPing(t *testing.T) {
	withExternals(t, func(t *testing.T, s *externalSite) {
		var isDenied atomic.Bool
		s.setup.Opened = pinging(s.hosts, &isDenied)
		s.restartAfter(0)
		ping := model.Check{Kind: model.PingCheck}
		s.add(withChecks(database(1), ping), withChecks(database(2), ping))
		s.wantFeed(time.Minute, "1 2")
		isDenied.Store(true)
		fixture.WantText(t, fixture.ErrOf3(s.RegisterService(fixture.Ctx, withChecks(database(3), ping))), "ping_group_range")
		s.updateAs(fixture.Ctx, model.UpdateServiceInput{ID: "svc-1", StableFor: new(time.Second)}, "")
		s.wantFeed(3*time.Minute, "1 2")
		s.wantCauses("SERVER_CANNOT_PING")
		if up := uptimeOf(t, s.Server, "db").Up; up > 80*time.Second {
			t.Errorf("it was up for %s, although it was only checked for a minute", up)
		}
	})
}
