package feedname_test

import (
	"testing"
	"time"

	"github.com/muster-cloud/muster/internal/test/outside"
	"github.com/muster-cloud/muster/model"
	"github.com/muster-cloud/muster/server/registry/test/fixture"
	"github.com/muster-cloud/muster/server/registry/test/healthtest"
)

// Renaming a service's check during a cut-off keeps its stale entry in the feed, until the service refuses a
// connection.
func TestNames_ARenamedCheckKeepsTheStaleEntry(t *testing.T) {
	healthtest.WithExternals(t, func(t *testing.T, s *healthtest.ExternalSite) {
		db := healthtest.Database(1)
		s.AddServices(db)
		others := addOthers(s, 10*time.Second, 2, 3)
		time.Sleep(time.Minute)
		s.Outside.Set(outside.Silent, append(others, db.Address)...)
		s.WantFeed(time.Minute, healthtest.Stale(1))

		renamed := []model.Check{{Name: "renamed", Kind: model.TCPCheck, Timeout: 9 * time.Second, FailAfter: 3}}
		s.UpdateAs(fixture.Ctx, model.UpdateServiceInput{ID: "db", Checks: renamed}, "")
		wantFilledFor(s, time.Minute, 1)
		s.WantFeed(0, healthtest.Stale(1))
		s.WantCauses("SERVER_CUT_OFF")

		s.Outside.Set(outside.Refuses, db.Address)
		s.WantEmptyFeed(40 * time.Second)
	})
}
