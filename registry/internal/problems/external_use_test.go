package problems_test

import (
	"context"
	"fmt"
	"testing"
	"time"

	"github.com/muster-cloud/muster/internal/test/outside"
	"github.com/muster-cloud/muster/model"
	"github.com/muster-cloud/muster/registry"
	"github.com/muster-cloud/muster/registry/internal/test/fixture"
)

func visitedFile(command string) model.ApplyProjectInput {
	in := fixture.ShopFile("web=" + command + " @data")
	in.Apps[0].App.Hosts = []model.HostInput{{Host: "shop.localhost", Port: new(80), AllowHTTP: new(true)}}
	in.Apps[0].App.BackupEvery = new(24 * time.Hour)
	return in
}

// withLedgerShop has a shop whose web has begun to use an external service.
func withLedgerShop(t *testing.T, test func(*visitedShop, *outside.Hosts)) {
	t.Parallel()
	withVisitedShop(t, func(_ *testing.T, s *visitedShop) {
		hosts := &outside.Hosts{}
		s.reachOutside(hosts, fixture.CheckedLedger())
		s.Up(fixture.UsingLedger(visitedFile("web2"), 0))
		s.run(time.Minute)
		s.WantAlerts(0)
		test(s, hosts)
	})
}

func (s *visitedShop) ledgerID() string {
	for service := range s.View().ServicesNamed("ledger") {
		return string(service.ID)
	}
	return ""
}

func TestExternalUse_IsTheFirstCauseOfADomain(t *testing.T) {
	withLedgerShop(t, func(s *visitedShop, hosts *outside.Hosts) {
		hosts.Set(outside.Refuses, fixture.LedgerAddress)
		s.run(15 * time.Second)
		s.failRequests("pages", true)
		s.wantAlerts(2*time.Minute, "problem service/"+s.ledgerID())
		domain, service := s.presentProblems(model.HostNotServed)[0], s.presentProblems("SERVICE_UNHEALTHY")[0]
		fixture.Equal(s.T, "the cause of the domain's problem", &service.ID, domain.CauseID)
		fixture.Equal(s.T, "its severity", model.SeverityWarning, domain.Severity)
		const cause = "shop/web uses the external service ledger, which is down"
		fixture.Equal(s.T, "its first reason", cause, domain.Because[0])
		for _, id := range []string{"shop", "shop/web"} {
			why, _ := s.Why(fixture.Ctx, id, false)
			fixture.Equal(s.T, "the first reason of "+id, cause, why.Because[0])
			fixture.Equal(s.T, "its first remedy", "muster why "+s.ledgerID(), why.Remedies[0].Command)
		}
	})
}

func TestExternalUse_IsTheFirstCauseOfAnApp(t *testing.T) {
	withLedgerShop(t, func(s *visitedShop, hosts *outside.Hosts) {
		hosts.Set(outside.Refuses, fixture.LedgerAddress)
		s.run(15 * time.Second)
		s.Acts["web2"] = "sick"
		s.wantAlerts(2*time.Minute, "problem service/"+s.ledgerID())
		s.Has(s.Explain("shop/web"), "CRITICAL", "ledger, which is down", "!rollback", "!volume restore")

		hosts.Set(outside.Accepts, fixture.LedgerAddress)
		s.wantAlerts(5*time.Minute, "resolved service/"+s.ledgerID(), "problem app/shop/web")
		s.Has(s.Explain("shop/web"), "ledger is back, but shop/web still fails", "rollback")
		why, _ := s.Why(fixture.Ctx, "shop", false)
		fixture.Equal(s.T, "the first remedy", "muster app restart shop/web", why.Remedies[0].Command)
	})
}

func TestExternalUse_ASilentServiceIsOnlyAPossibleCause(t *testing.T) {
	withLedgerShop(t, func(s *visitedShop, hosts *outside.Hosts) {
		hosts.Set(outside.Silent, fixture.LedgerAddress)
		s.run(30 * time.Second)
		s.Acts["web2"] = "sick"
		s.wantAlerts(2*time.Minute, "problem service/"+s.ledgerID(), "problem app/shop/web")
		s.Has(s.Explain("shop/web"), "that may be the cause", "rollback")
	})
}

func TestExternalUse_TheLastServiceOfANameNamesItsApps(t *testing.T) {
	withLedgerShop(t, func(s *visitedShop, _ *outside.Hosts) {
		warningsFor := func(caller context.Context) string {
			return fmt.Sprint(s.ServiceWarnings(caller, s.View().Service(model.ServiceID(s.ledgerID()))))
		}
		s.Has(warningsFor(fixture.Ctx), "SERVICE_IN_USE", "is used by shop/web")
		_, key := s.MustCreateKey(s.T, model.CreateAccessKeyInput{
			Name: "ci", Role: model.Deployer, Scope: &model.KeyScope{Project: "blog"},
		})
		s.Has(warningsFor(s.Holder(s.T, key)), "!shop")

		second := fixture.CheckedLedger()
		second.Address = hostAt(6)
		s.Must(s.RegisterService(fixture.Ctx, second))
		s.run(15 * time.Second)
		s.Has(warningsFor(fixture.Ctx), "!shop")
	})
}

func TestUptime_ServerErrorsBehindAFrontPageAreAnOutage(t *testing.T) {
	t.Parallel()
	withVisitedShop(t, func(t *testing.T, s *visitedShop) {
		s.failRequests("pages", true)
		s.report.Outages[0].Paths = 5 // most requests succeed
		s.run(time.Minute)
		before := uptimeOf(t, s.Server, "web").Down
		s.run(time.Minute)
		fixture.Equal(t, "the downtime while only some paths fail", before, uptimeOf(t, s.Server, "web").Down)

		s.failRequests("pages", true)
		s.run(time.Minute)
		s.report.Outages = nil
		s.run(time.Minute)
		outage := uptimeOf(t, s.Server, "web").Outages[0]
		s.Has(outage.Reason, "get server errors")
		if outage.Duration < time.Minute || outage.EndedAt == nil {
			t.Errorf("the outage is %+v, want one of a minute that has ended", outage)
		}
	})
}

func TestUptime_AOneShotHasNone(t *testing.T) {
	t.Parallel()
	fixture.WithShop(t, []int{8192}, func(t *testing.T, s *fixture.Shop) {
		s.Acts["migrate"] = ""
		s.Apply(fixture.ThreeTiers("migrate", "web"))
		s.Advance(15 * time.Second)
		s.Acts["migrate"] = "exit 0"
		s.Reach(model.ProjectRunning, "")
		s.Advance(15 * time.Second)
		fixture.Equal(t, "the uptime of migrate", nil, uptimeOf(t, s.Server, "migrate"))
		fixture.Equal(t, "whether web has one", true, uptimeOf(t, s.Server, "web") != nil)
	})
}

func TestAlerts_ANewerBrokenVersionIsSentAgain(t *testing.T) {
	t.Parallel()
	withTrouble(t, func(_ *testing.T, p *faultyCluster) {
		p.attach(func(r *registry.Registry) {
			r.FetchPage = func(_ context.Context, request model.PageRequest) (model.PageAnswer, error) {
				if command := r.View().ServicesOf(request.Instance)[0].Command[0]; command != "proxy" {
					return fixture.AnswerFrontPage(command, request), nil
				}
				return fixture.AnswerAsProxy(r, request), nil
			}
		})
		p.Up(fixture.ProxiedFile("good"))
		p.WantAlerts(time.Minute, "problem cluster/NO_INGRESS")
		for k, command := range []string{"500", "502"} {
			p.Apply(fixture.ProxiedFile(command))
			messages := p.WantAlerts(4*time.Minute, "problem project/shop")
			p.Has(messages[0].Summary, fmt.Sprint("version ", k+2, " of project shop is broken"))
		}
		p.WantAlerts(15 * time.Minute)
	})
}
