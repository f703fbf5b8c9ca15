package discovery_test

import (
	"testing"
	"testing/synctest"

	"github.com/muster-cloud/muster/model"
	"github.com/muster-cloud/muster/server/base/watch"
	"github.com/muster-cloud/muster/server/core/discovery"
	"github.com/muster-cloud/muster/server/core/fixture"
)

// A lookup first drops foreign duplicates of own entries, then filters by annotations, and only then picks the best
// priority. In another order, it would find the demoted primary, or nothing.
func TestRegistrations_FilterByAnnotationsAfterDuplicatesAndBeforePriorities(t *testing.T) {
	t.Parallel()
	synctest.Test(t, func(t *testing.T) {
		const demoted, promoted = "192.0.2.1", "192.0.2.2"
		const best, secondBest = 1, 2
		server := fixture.Open(t, fixture.Setup{})
		// Another publisher still has the entry from when the demoted database was the primary.
		outdated := registerDatabase(t, server, database{Address: demoted, Role: "primary", Priority: best})
		fixture.NoError(t, server.Discovery.TakeForeign(fixture.Ctx, []discovery.Foreign{{Subject: "db", Entry: &outdated}}))
		// This cluster's own entries show the roles after the failover. The first replaces its earlier entry.
		registerDatabase(t, server, database{Address: demoted, Role: "standby", Priority: best})
		registerDatabase(t, server, database{Address: promoted, Role: "primary", Priority: secondBest})

		found := lookUpPreferred(t, server, model.RegistrationFilter{Annotations: &model.Map{"role": "primary"}})

		fixture.Equal(t, "addresses", []string{promoted}, addressesOf(found))
	})
}

// A subscriber with a filter on annotations learns when an entry stops matching, and hears no more of it until it
// matches again. It gets the same events if it resumes after a restart of the server.
func TestWatchRegistrations_TellsWhenAnEntryLeavesTheFilter(t *testing.T) {
	t.Parallel()
	synctest.Test(t, func(t *testing.T) {
		const first, second = "192.0.2.1", "192.0.2.2"
		primaries := model.RegistrationFilter{Annotations: &model.Map{"role": "primary"}}
		setup := fixture.Setup{Dir: t.TempDir()}
		server := fixture.Open(t, setup)
		// Role is the annotation "role". Registering an address again replaces its entry.
		registerDatabase(t, server, database{Address: first, Role: "primary"})
		registerDatabase(t, server, database{Address: second}) // without a role
		beforeChanges := model.Cursor{Epoch: server.View().Meta().Epoch, Position: server.View().Head()}

		live, err := server.Discovery.WatchRegistrations(fixture.UntilEnd(t), primaries, watch.Request{Initial: true})
		fixture.NoError(t, err)
		fixture.Equal(t, "initial events", []entryEvent{{Address: first}}, receiveEntryEvents(live))

		registerDatabase(t, server, database{Address: first, Role: "standby"})  // leaves the filter
		registerDatabase(t, server, database{Address: first, Role: "spare"})    // no event
		registerDatabase(t, server, database{Address: second, Role: "primary"}) // enters the filter
		registerDatabase(t, server, database{Address: second})                  // loses its role, and leaves
		want := []entryEvent{{Address: first, Left: true}, {Address: second}, {Address: second, Left: true}}
		fixture.Equal(t, "live events", want, receiveEntryEvents(live))

		server.Stop()
		server = fixture.Open(t, setup)
		resumed, err := server.Discovery.WatchRegistrations(fixture.UntilEnd(t), primaries, watch.Request{Since: &beforeChanges})
		fixture.NoError(t, err)
		fixture.Equal(t, "events after a restart", want, receiveEntryEvents(resumed))
	})
}

type database struct {
	Address  string
	Role     string // the annotation "role"; empty: the entry has no annotations
	Priority int    // 0: the default
}

// registerDatabase adds an entry of the service db by hand, or replaces the one with that address.
func registerDatabase(t *testing.T, server *fixture.Server, db database) model.Registration {
	t.Helper()
	input := model.RegisterInput{Cluster: "prod", Protocol: "tcp", Service: "db", Address: db.Address}
	if db.Priority != 0 {
		input.Priority = &db.Priority
	}
	if db.Role != "" {
		input.Annotations = model.Map{"role": db.Role, "zone": "a"}
	}
	_, _, err := server.Discovery.Register(fixture.Ctx, input)
	fixture.NoError(t, err)
	return input.Registration()
}

type entryEvent struct {
	Address string
	Left    bool // the entry no longer matches the filter
}

// receiveEntryEvents returns the events about entries that a subscription has ready. It must be called under synctest.
func receiveEntryEvents(events <-chan *model.Event) (received []entryEvent) {
	for {
		synctest.Wait()
		select {
		case event := <-events:
			if event.Kind == model.KindRegistration {
				received = append(received, entryEvent{Address: event.Entry.Address, Left: event.Left})
			}
		default:
			return received
		}
	}
}
