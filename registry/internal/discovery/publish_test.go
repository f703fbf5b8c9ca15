package discovery_test

import (
	"sync/atomic"
	"testing"
	"testing/synctest"
	"time"

	"github.com/muster-cloud/muster/model"
	"github.com/muster-cloud/muster/registry/internal/test/fixture"
	"github.com/muster-cloud/muster/registry/store"
)

// A commit of the policy that fails is repeated, although nothing else changes.
func TestPublishPolicy_RepeatsAFailedCommit(t *testing.T) {
	t.Parallel()
	synctest.Test(t, func(t *testing.T) {
		var fails atomic.Bool
		f := &fixture.Feed{}
		h := fixture.NewHost(t, fixture.Setup{Feed: f, Fault: func(at store.Point) error {
			if at == store.BeforeWrite && fails.Swap(false) {
				return model.Errorf(model.Unavailable, "no room")
			}
			return nil
		}})
		s := fixture.Registered(t, h, nil)
		h.ReportStatus(t, model.Running, fixture.ServiceReport(s, model.ServiceRunning, model.HealthOK))
		fixture.WantEntries(t, h.Server, "web", 1)
		h.ReportStatus(t, model.Running, fixture.ServiceReport(s, model.ServiceRunning, model.HealthBad))
		fails.Store(true)
		fixture.WantEntries(t, h.Server, "web", 0)
		if fails.Load() || len(f.Entries()) != 0 {
			t.Errorf("the commit did not fail, or the feed still has %+v", f.Entries())
		}
	})
}

// A feed that accepts differences gets all entries only once, and again as a safety measure. Any other gets all of them
// after each change.
func TestPublishPolicy_PassesDifferencesToTheFeed(t *testing.T) {
	t.Parallel()
	for _, whole := range []bool{false, true} {
		synctest.Test(t, func(t *testing.T) {
			f := &fixture.Feed{}
			h := fixture.NewHost(t, fixture.Setup{Feed: f, WholeFeed: whole})
			s := fixture.Registered(t, h, nil)
			fixture.WantEntries(t, h.Server, "web", 0) // otherwise the first entry may arrive with the first pass
			for range 3 {
				h.ReportStatus(t, model.Running, fixture.ServiceReport(s, model.ServiceRunning, model.HealthOK))
				fixture.WantEntries(t, h.Server, "web", 1)
				if len(f.Entries()) != 1 {
					t.Errorf("the feed has %+v", f.Entries())
				}
				h.ReportStatus(t, model.Running, fixture.ServiceReport(s, model.ServiceRunning, model.HealthBad))
				fixture.WantEntries(t, h.Server, "web", 0)
				if len(f.Entries()) != 0 {
					t.Errorf("the feed still has %+v", f.Entries())
				}
			}
			keeps, updates := f.Keeps.Load(), f.Updates.Load()
			if !whole && (keeps != 1 || updates != 6) || whole && (keeps < 6 || updates != 0) {
				t.Errorf("it got all entries %d times and differences %d times", keeps, updates)
			}
			before := f.Keeps.Load()
			time.Sleep(21 * time.Minute)
			if f.Keeps.Load() == before {
				t.Error("after 21 minutes it has not got all entries again")
			}
		})
	}
}
