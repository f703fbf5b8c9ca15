package external_test

import (
	"fmt"
	"testing"
	"time"

	"github.com/muster-cloud/muster/internal/test/outside"
	"github.com/muster-cloud/muster/registry/internal/test/fixture"
	"github.com/muster-cloud/muster/registry/internal/test/healthtest"
)

// wantEntriesFor requires that the feed keeps a number of entries at all times.
func wantEntriesFor(s *healthtest.ExternalSite, span time.Duration, want int) {
	s.T.Helper()
	const step = 100 * time.Millisecond
	for elapsed := step; elapsed <= span; elapsed += step {
		time.Sleep(step)
		if got := len(fixture.Entries(s.T, s.Server, "")); got != want {
			s.T.Fatalf("after %s, the feed has %d entries, want %d", elapsed, got, want)
		}
	}
}

func TestExternal_ACutOffEmptiesNoNameOfASmallCluster(t *testing.T) {
	for name, c := range map[string]struct {
		lasts    time.Duration
		restarts bool
	}{
		"short":           {lasts: 4 * time.Second},
		"long":            {lasts: 40 * time.Second},
		"after a restart": {lasts: 40 * time.Second, restarts: true},
	} {
		t.Run(name, func(t *testing.T) {
			healthtest.WithExternals(t, func(t *testing.T, s *healthtest.ExternalSite) {
				const sites = 10
				var addresses []string
				for host := 1; host <= sites; host++ {
					site := healthtest.Database(host)
					site.Name = fmt.Sprint("site", host)
					site.Checks[0].Timeout = 5*time.Second + time.Duration(host)*15*time.Millisecond // as on a busy machine
					s.AddServices(site)
					addresses = append(addresses, site.Address)
					time.Sleep(700 * time.Millisecond)
				}
				time.Sleep(31 * time.Second) // until 2 s before the checks run
				if c.restarts {
					s.RestartAfter(time.Second)
					time.Sleep(time.Second)
				}
				s.Outside.Set(outside.Silent, addresses...)
				wantEntriesFor(s, c.lasts, sites)
				s.Outside.Set(outside.Accepts, addresses...)
				wantEntriesFor(s, 30*time.Second, sites)
				s.WantCauses()

				s.Outside.Set(outside.Silent, addresses[0])
				time.Sleep(15500 * time.Millisecond)
				fixture.Equal(t, "the entries of a site that has died", 0, len(fixture.Entries(t, s.Server, "site1")))
			})
		})
	}
}
