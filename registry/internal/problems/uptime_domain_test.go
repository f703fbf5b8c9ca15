package problems_test

import (
	"testing"
	"time"

	"github.com/muster-cloud/muster/internal/net/hostcert"
	"github.com/muster-cloud/muster/model"
	"github.com/muster-cloud/muster/registry/internal/test/fixture"
)

func TestUptime_AnOutageBeginsWithItsFirstFailedRequest(t *testing.T) {
	t.Parallel()
	withVisitedShop(t, func(t *testing.T, s *visitedShop) {
		for _, c := range []struct {
			cause        string
			age, wantAge time.Duration
		}{
			{"pages", 70 * time.Second, 70 * time.Second},
			{"pages-hang", 90 * time.Second, 90 * time.Second},
			{"pages-stall", 80 * time.Second, 80 * time.Second},
			{"errors", 20 * time.Second, 20 * time.Second},
			{"pages-hang", 24 * time.Hour, 6 * time.Minute}, // the clock of the node is wrong
		} {
			s.run(c.wantAge + 20*time.Second)
			now := time.Now()
			s.report.Outages = []model.HostOutageInput{{
				Host: "shop.localhost", App: "app-1", Replica: "web-1",
				Cause: c.cause, Partial: c.cause != "errors", Since: now.Add(-c.age), Status: 500,
			}}
			s.run(20 * time.Second)
			outages := uptimeOf(t, s.Server, "web").Outages
			isOpen := len(outages) > 0 && outages[0].EndedAt == nil
			if !isOpen || (now.Sub(outages[0].BeganAt)-c.wantAge).Abs() > 10*time.Second {
				t.Fatalf("after %s, the outages are %+v, want one that began %s before %s", c.cause, outages, c.wantAge, now)
			}
			if c.cause == "errors" {
				s.Has(outages[0].Reason, "shop/web-1 answers with 500")
			}
			s.report.Outages = nil
		}
	})
}

func TestUptime_AnExpiredCertificateIsAnOutage(t *testing.T) {
	t.Parallel()
	withVisitedShop(t, func(t *testing.T, s *visitedShop) {
		authority, _ := hostcert.NewAuthority(time.Now())
		addCertificate := func(lasts time.Duration) (expiry time.Time) {
			pair, _ := authority.Issue(time.Now().Add(lasts-90*oneDay), "*.shop.example")
			added, _, err := s.Hosts().AddCertificate(fixture.Ctx, pair.Chain, pair.Key)
			fixture.WantCode(t, err, "")
			return *added.NotAfter
		}
		expiry := addCertificate(3 * time.Minute)
		in := fixture.ShopFile("web @data")
		in.Apps[0].App.Hosts = []model.HostInput{{Host: "*.shop.example", Port: new(80)}}
		s.Up(in)
		s.run(5 * time.Minute)
		addCertificate(oneDay)
		s.run(time.Minute)
		outages := uptimeOf(t, s.Server, "web").Outages
		if len(outages) != 1 || outages[0].EndedAt == nil || !outages[0].BeganAt.Equal(expiry) {
			t.Fatalf("the outages are %+v, want one that began at %s and has ended", outages, expiry)
		}
		s.Has(outages[0].Reason, "the certificate of the domain *.shop.example has expired")
	})
}
