package insight_test

import (
	"maps"
	"slices"
	"testing"
	"time"

	"github.com/muster-cloud/muster/model"
	"github.com/muster-cloud/muster/server/base/watch"
	"github.com/muster-cloud/muster/server/registry/test/fixture"
)

// A client can mirror the server's objects: it keeps a copy, and applies each event of its subscription to health.
// Through a failed update, a rollback, a crash and a removal of a project, that copy always has the same objects as a
// new subscriber gets.
func TestWatchHealth_AMirrorEqualsThePresentState(t *testing.T) {
	t.Parallel()
	for _, test := range []struct {
		name             string
		filter           *model.HealthFilter
		wantSameStatuses bool
	}{
		{name: "all", filter: &model.HealthFilter{All: true}, wantSameStatuses: true},
		{name: "a project", filter: &model.HealthFilter{Project: new("shop")}, wantSameStatuses: true},
		// Without all or project, not each new status causes an event, so only the ids are compared.
		{name: "no filter", wantSameStatuses: false},
	} {
		t.Run(test.name, func(t *testing.T) {
			// The project shop runs the apps db, migrate and web, and has backups for a rollback with data.
			fixture.WithUndoShop(t, func(t *testing.T, shop *fixture.UndoShop) {
				clientCopy := statusesByID{}
				newEvents := shop.Follow(t, fixture.Ctx, test.filter, watch.Request{Initial: true})
				wantSameAsNewSubscriber := func(when string) {
					t.Helper()
					shop.Advance(time.Minute) // the last act takes its full effect
					clientCopy.apply(newEvents())
					present := statusesByID{}
					present.apply(presentHealthEvents(t, shop.Server, test.filter))
					fixture.Equal(t, "objects "+when, present.sortedIDs(), clientCopy.sortedIDs())
					if test.wantSameStatuses {
						fixture.Equal(t, "statuses "+when, present, clientCopy)
					}
				}

				shop.Apply(updateThatMigratesAndThenFails())
				wantSameAsNewSubscriber("after the failed update")

				rollback := model.RollbackProjectInput{Name: "shop", WithData: &model.UndoInput{}}
				_, _, err := shop.Versions.Rollback(fixture.Ctx, rollback)
				fixture.NoError(t, err)
				wantSameAsNewSubscriber("after the rollback")

				reportAppAsRestarting(shop, "db")
				wantSameAsNewSubscriber("after a crash")

				reportAppAsFailed(shop, "db")
				wantSameAsNewSubscriber("after db has failed for good")

				_, _, err = shop.Versions.Remove(fixture.Ctx, model.RemoveProjectInput{Name: "shop"})
				fixture.NoError(t, err)
				wantSameAsNewSubscriber("after the removal")
			})
		})
	}
}

// updateThatMigratesAndThenFails returns a version of shop whose migration changes the data, and whose web then fails.
func updateThatMigratesAndThenFails() model.ApplyProjectInput {
	const migrateCommand, webCommand = "rename", "broken"
	return fixture.ThreeTiers(migrateCommand, webCommand)
}

func reportAppAsRestarting(shop *fixture.UndoShop, app string) { shop.Acts[app] = "crash" }
func reportAppAsFailed(shop *fixture.UndoShop, app string)     { shop.Acts[app] = "fail" }

// presentHealthEvents returns the events with which a new subscription to health begins.
func presentHealthEvents(t *testing.T, server *fixture.Server, filter *model.HealthFilter) []*model.Event {
	newEvents := server.Follow(t, fixture.Ctx, filter, watch.Request{Initial: true})
	return newEvents()
}

// statusesByID is a subscriber's copy of the objects, without problems and the cluster itself.
type statusesByID map[string]string

func (s statusesByID) apply(events []*model.Event) {
	for _, event := range events {
		switch {
		case event.Problem() != nil, event.Kind == model.KindCluster:
		case event.Left:
			delete(s, event.ObjectID)
		default:
			s[event.ObjectID] = event.Status
		}
	}
}

func (s statusesByID) sortedIDs() []string { return slices.Sorted(maps.Keys(s)) }
