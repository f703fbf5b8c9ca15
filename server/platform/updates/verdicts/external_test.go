package verdicts_test

import (
	"testing"
	"time"

	"github.com/muster-cloud/muster/internal/test/outside"
	"github.com/muster-cloud/muster/model"
	"github.com/muster-cloud/muster/server/registry/test/fixture"
)

func (f *frontPageShop) setLedger(state outside.State) { f.outside.Set(state, fixture.LedgerAddress) }

// serveVisitors reports successful requests, and no outage, for a time.
func (f *visitedAPI) serveVisitors(duration time.Duration) {
	f.successes = 5
	f.visitFor(model.HostOutageInput{}, 0, duration)
	f.successes = 0
}

func TestExternal_AFrontPageIsNotJudgedDuringItsOutage(t *testing.T) {
	behindProxy(t, func(t *testing.T, f *frontPageShop) {
		f.Must(f.RegisterService(fixture.Ctx, fixture.CheckedLedger()))
		f.setLedger(outside.Refuses)
		f.Advance(20 * time.Second)
		f.Apply(fixture.UsingLedger(fixture.ProxiedFile("500"), 0, 1))
		f.Advance(3 * time.Minute)
		f.wantVerdicts("WORKED INCONCLUSIVE", false)
		f.Has(f.Applied().Verdict.Reason, "was not judged, because the external service ledger is down")
	})
}

// behindProxyWithLedger has a working site behind a proxy, an external service, and an ingress that reports.
func behindProxyWithLedger(t *testing.T, ledger model.RegisterServiceInput, test func(*visitedAPI)) {
	behindProxy(t, func(_ *testing.T, f *frontPageShop) {
		f.Must(f.RegisterService(fixture.Ctx, ledger))
		f.Advance(time.Minute)
		test(f.withIngress("shop/proxy"))
	})
}

// breakSite applies an update that uses the ledger and whose front page fails, and waits for its verdict.
func (f *visitedAPI) breakSite() {
	f.Apply(fixture.UsingLedger(fixture.ProxiedFile("500"), 0, 1))
	f.Advance(3 * time.Minute)
}

func TestExternal_ABrokenVersionStaysBrokenUntilItsPagesWork(t *testing.T) {
	behindProxyWithLedger(t, fixture.CheckedLedger(), func(f *visitedAPI) {
		f.breakSite()
		f.setLedger(outside.Refuses)
		f.Advance(3 * time.Minute)
		f.wantVerdicts("WORKED BROKEN", true)

		f.setLedger(outside.Accepts)
		f.repaired.Store(true)
		f.Advance(time.Minute)
		f.wantVerdicts("WORKED WORKED", false)
	})
}

func TestExternal_ASilentOneExcusesAFrontPage(t *testing.T) {
	behindProxyWithLedger(t, fixture.CheckedLedger(), func(f *visitedAPI) {
		f.setLedger(outside.Silent)
		f.Advance(time.Minute)
		f.breakSite()
		f.wantVerdicts("WORKED INCONCLUSIVE", false)
		f.Has(f.Applied().Verdict.Reason, "the external service ledger does not answer")
	})
}

func TestExternal_ASilentOneExcusesNothingOnceVisitorsWereServed(t *testing.T) {
	behindProxyWithLedger(t, fixture.CheckedLedger(), func(f *visitedAPI) {
		f.setLedger(outside.Silent)
		f.serveVisitors(2 * time.Minute)
		f.breakSite()
		f.wantVerdicts("WORKED BROKEN", true)
	})
}

func TestExternal_TheCheckOfTheSiteItselfExcusesNothing(t *testing.T) {
	site := fixture.CheckedLedger()
	site.Port, site.Checks = 443, []model.Check{{Name: "http", Kind: model.HTTPCheck, Host: "shop.internal"}}
	behindProxyWithLedger(t, site, func(f *visitedAPI) {
		f.setLedger(outside.Refuses)
		f.Advance(time.Minute)
		f.breakSite()
		f.wantVerdicts("WORKED BROKEN", true)
	})
}
