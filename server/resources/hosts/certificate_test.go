package hosts_test

import (
	"errors"
	"testing"
	"time"

	"github.com/muster-cloud/muster/internal/net/hostcert"
	"github.com/muster-cloud/muster/model"
	"github.com/muster-cloud/muster/server/registry/test/fixture"
)

// A certificate passes to the next app with its domain, is renewed after two thirds of its lifetime or in the
// authority's window, and keeps serving if a renewal fails.
func TestHostCertificates_AreRenewedAndOutliveTheirApp(t *testing.T) {
	t.Parallel()
	fixture.WithIngress(t, func(t *testing.T, f *fixture.IngressCluster) {
		f.GiveHost("web", "shop.example")
		f.GiveHost("wiki", "wiki.internal")
		first, internal := f.Table.Site("shop.example").Key, f.Table.Site("wiki.internal").Key
		fixture.Equal(t, "the status", model.HostReady, f.Hosts.OfApp(fixture.Ctx, "app-1")[0].Status)
		_, _, err := f.RemoveApp(fixture.Ctx, "web")
		fixture.Equal(t, "the error", nil, err)
		f.Wait(time.Second)
		fixture.Equal(t, "sites", 1, len(f.Table.Sites))
		f.GiveHost("next", "shop.example")
		f.RestartServer()
		head := f.View().Head()
		f.Wait(time.Minute)
		fixture.Equal(t, "the revision of an idle cluster", head.Revision, f.View().Head().Revision)
		f.SkipDays(59)
		fixture.Equal(t, "the key", first, f.Table.Site("shop.example").Key)
		fixture.Equal(t, "orders", 1, len(f.Orders))

		f.SkipDays(2)
		fixture.Equal(t, "orders after two thirds", 2, len(f.Orders))
		fixture.Equal(t, "the order names its predecessor", true, f.Last.Replaces != nil)
		fixture.Equal(t, "old keys", false,
			f.Table.Site("shop.example").Key == first || f.Table.Site("wiki.internal").Key == internal)

		f.Window = hostcert.Window{Start: f.Now().Add(48 * time.Hour), End: f.Now().Add(50 * time.Hour)}
		f.SkipDays(1)
		fixture.Equal(t, "orders before the authority's window", 2, len(f.Orders))
		f.SkipDays(2)
		fixture.Equal(t, "orders after it", 3, len(f.Orders))

		f.OrderError = errors.New("out of order")
		f.SkipDays(61)
		fixture.Equal(t, "conditions", "CERTIFICATE_FAILING", hostConditions(f))
		fixture.Equal(t, "the status while it is valid", model.HostReady, f.Hosts.OfApp(fixture.Ctx, "app-3")[0].Status)
	})
}

// No hour has more than four failed orders for a domain, despite manual renewals, removals and server restarts.
func TestHostCertificates_AtMostFourFailedOrdersAnHour(t *testing.T) {
	t.Parallel()
	for name, refusal := range map[string]error{"refused": errors.New("refused"), "interrupted": fixture.ErrHangs} {
		t.Run(name, func(t *testing.T) {
			fixture.WithIngress(t, func(t *testing.T, f *fixture.IngressCluster) {
				f.OrderError = refusal
				for round := range 14 { // an impatient operator, and a name that comes and goes
					f.ProbeResult.Problem = []string{"", "elsewhere"}[round%2]
					f.GiveHost("web", "shop.example")
					_, _, _ = f.Hosts.RenewCertificate(fixture.Ctx, "shop.example")
					f.Wait(time.Second)
					_, _, _ = f.Hosts.RemoveCertificate(fixture.Ctx, "shop.example")
					f.MustDeploy(model.DeployAppInput{RemoveHosts: []string{"shop.example"}})
					f.Ahead.Add(int64(7 * time.Minute))
					f.RestartServer()
				}
				fixture.Equal(t, "orders", 8, len(f.Orders))
				for k := 4; k < len(f.Orders); k++ {
					if span := f.Orders[k].Sub(f.Orders[k-4]); span < time.Hour {
						t.Errorf("five orders within %s", span)
					}
				}
			})
		})
	}
}

// If a domain's DNS points elsewhere, the problem is reported and orders are delayed, and a minute after the fix the
// domain is ready.
func TestHostCertificates_ANameThatLeadsElsewhere(t *testing.T) {
	t.Parallel()
	fixture.WithIngress(t, func(t *testing.T, f *fixture.IngressCluster) {
		f.ProbeResult.Problem = "it leads elsewhere"
		f.OrderError = errors.New("refused")
		f.GiveHost("web", "shop.example")
		fixture.Equal(t, "conditions", "CERTIFICATE_FAILING", hostConditions(f))
		f.WantWhy("https://shop.example", "DNS BROKEN it leads elsewhere let the A and AAAA")
		fixture.Equal(t, "orders at first", 0, len(f.Orders))
		f.Wait(10 * time.Minute)
		fixture.Equal(t, "orders in spite of the probe", 3, len(f.Orders))
		f.ProbeResult.Problem = ""
		f.OrderError = nil
		f.Wait(62 * time.Second)
		fixture.Equal(t, "conditions a minute after the repair", "", hostConditions(f))
		fixture.Equal(t, "the status", model.HostReady, f.Hosts.OfApp(fixture.Ctx, "app-1")[0].Status)
	})
}

// After a rate limit, nothing is ordered before the authority's time, even after a server restart or a manual renewal.
func TestHostCertificates_WaitAsTheAuthorityAsks(t *testing.T) {
	t.Parallel()
	fixture.WithIngress(t, func(t *testing.T, f *fixture.IngressCluster) {
		f.OrderError = &hostcert.HoldError{Err: errors.New("too many"), Until: f.Now().Add(36 * time.Hour)}
		f.GiveHost("web", "shop.example")
		f.OrderError = nil
		f.RestartServer()
		f.SkipDays(1)
		_, _, err := f.Hosts.RenewCertificate(fixture.Ctx, "shop.example")
		fixture.WantCode(t, err, model.Limit)
		f.WantWhy("https://shop.example", "CERTIFICATE BROKEN the order has failed: too many")
		f.SkipDays(1)
		fixture.Equal(t, "orders", 2, len(f.Orders))
	})
}

// An uploaded certificate must be valid, serves the domains that it covers without an order, and gives way to an
// ordered one when it expires.
func TestHostCertificates_OfTheUser(t *testing.T) {
	t.Parallel()
	fixture.WithIngress(t, func(t *testing.T, f *fixture.IngressCluster) {
		f.GiveHost("web", "*.shop.example")
		f.WantWhy("https://any.shop.example", "wildcard add a certificate of your own")
		own, _ := f.Root.Issue(f.Now(), "*.shop.example")
		expired, _ := f.Root.Issue(f.Now().AddDate(-1, 0, 0), "*.shop.example")
		for _, bad := range []hostcert.Pair{
			{}, expired, f.Root, {Chain: own.Chain, Key: expired.Key}, {Chain: own.Key, Key: own.Chain},
		} {
			_, _, err := f.Hosts.AddCertificate(fixture.Ctx, bad.Chain, bad.Key)
			fixture.WantCode(t, err, model.Invalid)
		}
		_, _, err := f.Hosts.AddCertificate(fixture.Ctx, own.Key+own.Chain, own.Key+own.Chain)
		fixture.Equal(t, "the error", nil, err)
		f.GiveHost("api", "api.shop.example")
		fixture.Equal(t, "the chains", own.Chain+own.Chain,
			f.Table.Site("any.shop.example").Chain+f.Table.Site("api.shop.example").Chain)
		fixture.Equal(t, "orders and conditions", []any{0, ""}, []any{len(f.Orders), hostConditions(f)})
		f.GiveHost("api", "v2.api.shop.example")
		fixture.Equal(t, "orders for a name that it does not cover", 1, len(f.Orders))
		ordered := f.Table.Site("v2.api.shop.example").Chain
		ending, _ := f.Root.Issue(f.Now().Add(time.Minute-90*24*time.Hour), "v2.api.shop.example")
		_, _, err = f.Hosts.AddCertificate(fixture.Ctx, ending.Chain, ending.Key)
		fixture.Equal(t, "the error", nil, err)
		for _, want := range []string{ending.Chain, ordered} {
			f.Wait(31 * time.Second)
			fixture.Equal(t, "the chain", want, f.Table.Site("v2.api.shop.example").Chain)
		}
		f.SkipDays(80)
		fixture.Equal(t, "conditions before its end", "CERTIFICATE_FAILING", hostConditions(f))
		f.SkipDays(11)
		fixture.Equal(t, "the source after its end", model.CertificateACME, f.Hosts.OfApp(fixture.Ctx, "app-2")[0].Certificate.Source)
	})
}

// A rate limit doesn't delay an order at another authority, but still applies when the server returns to the first.
func TestHostCertificates_LimitsBelongToOneAuthority(t *testing.T) {
	t.Parallel()
	fixture.WithIngress(t, func(t *testing.T, f *fixture.IngressCluster) {
		f.OrderError = &hostcert.HoldError{Err: errors.New("too many"), Until: f.Now().Add(36 * time.Hour)}
		f.GiveHost("web", "shop.example")
		f.OrderError = nil
		for _, authority := range []int32{1, 0} { // the first one still has its limit
			f.Authority.Store(authority)
			f.RestartServer()
			f.Wait(time.Minute)
			fixture.Equal(t, "orders", 2, len(f.Orders))
		}
		f.SkipDays(2)
		fixture.Equal(t, "orders after the limit", 3, len(f.Orders))
	})
}

// If the authority says that the account is gone, the server creates one new account, however often that error repeats.
func TestHostCertificates_ADeactivatedAccountIsReplacedOnce(t *testing.T) {
	t.Parallel()
	fixture.WithIngress(t, func(t *testing.T, f *fixture.IngressCluster) {
		f.GiveHost("web", "shop.example")
		f.OrderError = hostcert.ErrAccountGone
		f.SkipDays(61)
		fixture.Equal(t, "the account", "PRIVATE KEY 2 thumbprint2", f.Last.AccountKey+" "+f.Table.Thumbprint)
		fixture.Equal(t, "the order names a certificate of the old account", false, f.Last.Replaces != nil)
		fixture.Equal(t, "conditions", "CERTIFICATE_FAILING", hostConditions(f))
		f.OrderError = nil
		f.SkipDays(1)
		fixture.Equal(t, "conditions afterwards", "", hostConditions(f))
	})
}

// On renewal, an uploaded certificate keeps serving each of its domains until that domain's order has succeeded.
func TestHostCertificates_OfTheUserServeUntilTheirSuccessors(t *testing.T) {
	t.Parallel()
	fixture.WithIngress(t, func(t *testing.T, f *fixture.IngressCluster) {
		own, _ := f.Root.Issue(f.Now(), "shop.example", "www.shop.example")
		_, _, err := f.Hosts.AddCertificate(fixture.Ctx, own.Chain, own.Key)
		fixture.Equal(t, "the error", nil, err)
		f.GiveHost("web", "shop.example")
		f.GiveHost("web", "www.shop.example")
		renew := func(name string) []bool {
			_, _, err := f.Hosts.RenewCertificate(fixture.Ctx, name)
			fixture.Equal(t, "the error", nil, err)
			f.Wait(2 * time.Second)
			return []bool{f.Table.Site("shop.example").Chain == own.Chain, f.Table.Site("www.shop.example").Chain == own.Chain}
		}
		f.OrderError = errors.New("refused")
		fixture.Equal(t, "it serves while orders fail", []bool{true, true}, renew("shop.example"))
		fixture.Equal(t, "conditions", "CERTIFICATE_FAILING", hostConditions(f))
		f.OrderError = nil
		fixture.Equal(t, "it serves after one order", []bool{true, false}, renew("www.shop.example"))
		fixture.Equal(t, "it serves after both", []bool{false, false}, renew("shop.example"))
		f.SkipDays(91)
		fixture.Equal(t, "conditions after its end", "", hostConditions(f))
		left, _, _ := f.Hosts.RemoveCertificate(fixture.Ctx, "shop.example")
		fixture.Equal(t, "what is left", model.CertificateACME, left.Source)
	})
}
