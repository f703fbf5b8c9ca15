package external_test

import (
	"fmt"
	"testing"
	"testing/synctest"
	"time"

	"github.com/muster-cloud/muster/internal/test/outside"
	"github.com/muster-cloud/muster/server/core/fixture"
)

// wantEntryCountThroughout waits for a span, and expects that the feed has that many entries every 100 ms.
func wantEntryCountThroughout(t *testing.T, server *fixture.Server, span time.Duration, want int) {
	t.Helper()
	const step, anyName = 100 * time.Millisecond, ""
	for elapsed := step; elapsed <= span; elapsed += step {
		time.Sleep(step)
		if got := len(fixture.Entries(t, server, anyName)); got != want {
			t.Fatalf("after %s, the feed has %d entries, want %d", elapsed, got, want)
		}
	}
}

// The checks of a small cluster run together, even if its services were registered at different times. So when the
// server is cut off, it sees the majority at once, and no site leaves the feed for even a moment. A single site that
// dies afterwards is withdrawn as usual.
func TestCutOff_EmptiesNoNameOfASmallCluster(t *testing.T) {
	t.Parallel()
	for _, test := range []struct {
		name          string
		cutOffFor     time.Duration
		restartsFirst bool
	}{
		{name: "short", cutOffFor: 4 * time.Second},
		{name: "long", cutOffFor: 40 * time.Second},
		{name: "after a restart", cutOffFor: 40 * time.Second, restartsFirst: true},
	} {
		t.Run(test.name, func(t *testing.T) {
			t.Parallel()
			synctest.Test(t, func(t *testing.T) {
				const siteCount = 10
				setup, hosts := setupWithSimulatedHosts(t)
				server := fixture.Open(t, setup)
				// The checks run at whole intervals after the server's start. The cut-off begins 2 s before such a run,
				// so even the short one hits it.
				shortlyBeforeARun := time.Now().Add(4*checkInterval - 2*time.Second)
				var addresses []string
				for number := 1; number <= siteCount; number++ {
					site := tcpCheckedDB(hostAddress(number))
					site.Name = fmt.Sprint("site", number)
					// On a busy machine, the timeouts do not end at the same moment.
					site.Checks[0].Timeout = checkTimeout + time.Duration(number)*15*time.Millisecond
					register(t, server, site)
					addresses = append(addresses, site.Address)
					time.Sleep(700 * time.Millisecond) // spreads the registrations over most of an interval
				}
				time.Sleep(time.Until(shortlyBeforeARun))
				if test.restartsFirst {
					restartAfterDowntime(t, server, setup, time.Second)
					time.Sleep(time.Second)
				}

				// The server is cut off, and then connected again. Each site has one entry all the time.
				hosts.Set(outside.Silent, addresses...)
				wantEntryCountThroughout(t, server, test.cutOffFor, siteCount)
				hosts.Set(outside.Accepts, addresses...)
				wantEntryCountThroughout(t, server, 3*checkInterval, siteCount)
				wantNoProblems(t, server)

				hosts.Set(outside.Silent, hostAddress(1))
				time.Sleep(checkInterval + checkTimeout + time.Second/2)
				fixture.Equal(t, "entries of the site that has died", 0, len(fixture.Entries(t, server, "site1")))
			})
		})
	}
}
