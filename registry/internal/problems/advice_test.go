package problems_test

import (
	"fmt"
	"strings"
	"testing"
	"time"

	"github.com/muster-cloud/muster/internal/test/outside"
	"github.com/muster-cloud/muster/model"
	"github.com/muster-cloud/muster/registry/internal/test/fixture"
)

func TestExternalUse_AStoredValueStaysOutOfTheChangeLog(t *testing.T) {
	t.Parallel()
	withVisitedShop(t, func(t *testing.T, s *visitedShop) {
		hosts := &outside.Hosts{}
		s.reachOutside(hosts, fixture.CheckedLedger())
		fixture.WantCode(s.T, s.SetVariables(model.Map{"DB": fixture.LedgerName}), "")
		before := s.View().Meta().Head.Revision
		in := visitedFile("web3")
		in.Apps[0].App.Env["DB"] = "{{muster.env:DB}}"
		s.Up(in)
		s.Has(fmt.Sprint(s.ServiceWarnings(fixture.Ctx, s.View().Service(model.ServiceID(s.ledgerID())))), "shop/web")
		hosts.Set(outside.Refuses, fixture.LedgerAddress)
		s.run(15 * time.Second)
		s.Acts["web3"] = "sick"
		s.failRequests("pages", true)
		s.run(time.Minute)

		concealed := "uses an external service (" + s.ledgerID() + "), which is down"
		for _, id := range []string{"shop", "shop/web"} {
			s.Has(s.Explain(id), "uses the external service ledger, which is down", "!"+concealed)
		}
		_, key := s.MustCreateKey(s.T, model.CreateAccessKeyInput{
			Name: "ci", Role: model.Deployer, Scope: &model.KeyScope{Project: "shop"},
		})
		why, _ := s.Why(s.Holder(s.T, key), "shop/web", false)
		s.Has(fmt.Sprint(why.Because), concealed, "!ledger")

		changes, err := s.Database.ChangesAfter(fixture.Ctx, before, 1000)
		fixture.WantCode(s.T, err, "")
		var ofShop string
		for _, change := range changes {
			isAlertOfService := strings.Contains(change.Object, `"code":"SERVICE_UNHEALTHY"`)
			if strings.Contains(change.Object, "shop") && !isAlertOfService {
				s.Has(change.Object+change.Reason, "!ledger", "!"+fixture.LedgerAddress)
				ofShop += change.Object
			}
		}
		s.Has(ofShop, concealed)
	})
}

func TestAdvice_ADomainThatOutlastsItsDatabaseNeedsARestart(t *testing.T) {
	withLedgerShop(t, func(s *visitedShop, hosts *outside.Hosts) {
		s.run(5 * time.Minute)
		s.failRequests("pages", true)
		s.Has(s.Explain("shop/web"), "!is back")
		hosts.Set(outside.Refuses, fixture.LedgerAddress)
		s.run(30 * time.Second)
		hosts.Set(outside.Accepts, fixture.LedgerAddress)
		s.run(5 * time.Minute)
		s.Has(s.Explain("shop/web"), "ledger is back", "muster app restart shop/web")
		cluster := s.WhyCluster(fixture.Ctx)
		fixture.Equal(s.T, "the first remedy", "muster app restart shop/web", cluster.Problems[0].Remedies[0].Command)

		s.Up(fixture.UsingLedger(visitedFile("web3"), 0))
		s.run(time.Minute)
		s.Has(s.Explain("shop/web"), "get server errors", "!is back")
	})
}

func TestAdvice_AnAppThatOutlastsItsDependencyNeedsARestart(t *testing.T) {
	t.Parallel()
	fixture.WithShop(t, []int{8192}, func(_ *testing.T, s *fixture.Shop) {
		s.Acts["migrate"] = "exit 0"
		s.Up(fixture.ThreeTiers("migrate", "web"))
		s.Advance(5 * time.Minute)
		s.Acts["web"] = "sick"
		s.Advance(time.Minute)
		s.Has(s.Explain("shop/web"), "!is back")
		s.Acts["db"] = "sick"
		s.Advance(time.Minute)
		s.Has(s.Explain("shop/web"), "!is back")
		delete(s.Acts, "db")
		restart := model.RestartAppInput{ID: s.View().AppAt("shop/db").ID}
		fixture.WantCode(s.T, fixture.ErrOf(s.RestartApp(fixture.Ctx, restart)), "")
		s.Advance(time.Minute)
		s.Has(s.Explain("shop/web"), "shop/db is back, but shop/web still fails")
	})
}

func TestAdvice_PagesThatHangBlameARunningMigration(t *testing.T) {
	t.Parallel()
	withVisitedShop(t, func(_ *testing.T, s *visitedShop) {
		s.failRequests("pages-hang", true)
		s.Has(s.Explain("shop/web"), "!migration", "muster app restart")
		in := visitedFile("web")
		in.Apps[0].App.BeforeDeploy = []string{"migrate"}
		s.Acts["migrate"] = ""
		s.Apply(in)
		s.run(15 * time.Second)
		s.Has(s.Explain("shop/web"), "the migration of shop/web is running", "!muster app restart")
		s.failRequests("pages", true)
		s.Has(s.Explain("shop/web"), "!likely cause")
	})
}

func TestAdvice_AFailedJobNamesItsExternalService(t *testing.T) {
	withLedgerShop(t, func(s *visitedShop, hosts *outside.Hosts) {
		in := visitedFile("web3")
		in.Jobs = []model.JobInput{{
			JobSettings: model.JobSettings{Name: "report", App: "web", Command: []string{"report"}},
			Env:         model.Map{"DB": fixture.LedgerName},
		}}
		s.Up(in)
		s.Acts["report"] = "fail"
		s.Must(s.Jobs().Start(fixture.Ctx, "shop/report", ""))
		s.run(time.Minute)
		s.Has(s.Explain("shop/report"), "has failed", "!ledger")
		hosts.Set(outside.Refuses, fixture.LedgerAddress)
		s.run(30 * time.Second)
		s.Has(s.Explain("shop/report"), "the job shop/report uses the external service ledger, which is down")
	})
}
