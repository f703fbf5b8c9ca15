package discovery_test

import (
	"fmt"
	"net/netip"
	"slices"
	"testing"
	"testing/synctest"

	"github.com/muster-cloud/muster/model"
	"github.com/muster-cloud/muster/server/core/discovery"
	"github.com/muster-cloud/muster/server/core/fixture"
)

// entriesPerService is how many entries addForeignEntries gives each of the services s0, s1 and so on.
const entriesPerService = 10

// A lookup is answered from an index in memory. Finding the entries of one service takes about as many allocations
// among 10,000 entries as among 100, no SQL statement and no call to the feed.
func TestRegistrations_CostDoesNotGrowWithOtherEntries(t *testing.T) {
	const few, many = 100, 10_000
	const runs, maxAllocations, maxForDeeperIndex = 100, 100, 10
	allocationsAmong := map[int]float64{}
	for _, total := range []int{few, many} {
		synctest.Test(t, func(t *testing.T) {
			feed := &fixture.Feed{}
			server := fixture.Open(t, fixture.Setup{Feed: feed})
			addForeignEntries(t, server, total) // for the services s0, s1 and so on, each with entriesPerService
			awaitPublishing()
			statementsBefore, callsBefore := server.Database.Statements(), feed.Keeps.Load()+feed.Updates.Load()

			allocationsAmong[total] = testing.AllocsPerRun(runs, func() {
				filter := model.RegistrationFilter{Cluster: "prod", Protocol: "*", Service: "s3"}
				found, err := server.Discovery.Registrations(filter, allPriorities)
				if err != nil || len(found.Entries) != entriesPerService {
					t.Fatalf("found %+v, %v; want %d entries", found, err, entriesPerService)
				}
			})

			fixture.Equal(t, "SQL statements", statementsBefore, server.Database.Statements())
			fixture.Equal(t, "calls to the feed", callsBefore, feed.Keeps.Load()+feed.Updates.Load())
		})
	}

	if limit := min(allocationsAmong[few]+maxForDeeperIndex, maxAllocations); allocationsAmong[many] > limit {
		t.Errorf("allocations by the number of entries = %v, want at most %.0f among %d", allocationsAmong, limit, many)
	}
}

// Before the server has reached the feed, a lookup is marked as incomplete. It still has a time, because the API cannot
// return a zero one.
func TestRegistrations_HaveATimeBeforeTheFeedWasReached(t *testing.T) {
	t.Parallel()
	// Nothing tells this server that it has read the feed.
	server := fixture.Open(t, fixture.Setup{Feed: &fixture.Feed{}})

	found, err := server.Discovery.Registrations(model.RegistrationFilter{}, allPriorities)

	fixture.NoError(t, err)
	fixture.Equal(t, "the lookup is complete", false, found.Complete)
	fixture.Equal(t, "its time is zero", false, found.AsOf.IsZero())
}

// Withheld lists the entries that a service would have if it were healthy. A service that is in the feed has none, nor
// has one that was told to stop.
func TestWithheld_ListsEntriesOfUnhealthyServicesThatShouldRun(t *testing.T) {
	t.Parallel()
	synctest.Test(t, func(t *testing.T) {
		cluster := startClusterWithOneInstance(t, fixture.Setup{})
		web := deployService(t, cluster, serviceWithEntry("web"))
		all := model.RegistrationFilter{}

		reportServices(t, cluster, healthy(web))
		wantOneEntry(t, cluster.Server, "web")
		fixture.Equal(t, "withheld while web is healthy", 0, len(lookUpWithheld(t, cluster.Server, all)))

		reportServices(t, cluster, unhealthy(web))
		wantNoEntry(t, cluster.Server, "web")
		withheld := lookUpWithheld(t, cluster.Server, model.RegistrationFilter{Service: "web"})
		if len(withheld) != 1 || withheld[0].Service != "web" || withheld[0].Health != model.HealthBad {
			t.Errorf("withheld = %+v, want the entry of web, as unhealthy", withheld)
		}
		ofAnother := lookUpWithheld(t, cluster.Server, model.RegistrationFilter{Service: "db"})
		fixture.Equal(t, "withheld under another name", 0, len(ofAnother))

		_, _, err := cluster.Services.StopService(fixture.Ctx, web.ID)
		fixture.NoError(t, err)
		fixture.Equal(t, "withheld after a stop", 0, len(lookUpWithheld(t, cluster.Server, all)))
	})
}

// BenchmarkRegistrations_TenOf10000 looks up the ten entries of one service among 10,000.
func BenchmarkRegistrations_TenOf10000(b *testing.B) {
	server := fixture.Open(b, fixture.Setup{})
	addForeignEntries(b, server, 10_000)
	b.ReportAllocs()
	for b.Loop() {
		found, err := server.Discovery.Registrations(model.RegistrationFilter{Service: "s3"}, allPriorities)
		if err != nil || len(found.Entries) != entriesPerService {
			b.Fatalf("found %+v, %v; want %d entries", found, err, entriesPerService)
		}
	}
}

func lookUpWithheld(t *testing.T, server *fixture.Server, filter model.RegistrationFilter) []discovery.Withheld {
	t.Helper()
	withheld, err := server.Discovery.Withheld(filter)
	fixture.NoError(t, err)
	return withheld
}

// addForeignEntries gives the server entries of another publisher, for the services s0, s1 and so on.
func addForeignEntries(t testing.TB, server *fixture.Server, total int) {
	t.Helper()
	address := netip.MustParseAddr("198.18.0.0")
	var entries []discovery.Foreign
	for k := range total {
		address = address.Next()
		entries = append(entries, discovery.Foreign{
			Subject: fmt.Sprint("subject-", k),
			Origin:  "other",
			Entry: &model.Registration{
				Cluster:     "prod",
				Protocol:    "http",
				Service:     fmt.Sprint("s", k/entriesPerService),
				Address:     address.String(),
				Port:        new(80),
				Priority:    1 + k%entriesPerService,
				Annotations: model.Map{"zone": "a"},
			},
		})
	}
	for batch := range slices.Chunk(entries, 1000) {
		fixture.NoError(t, server.Discovery.TakeForeign(fixture.Ctx, batch))
	}
}
