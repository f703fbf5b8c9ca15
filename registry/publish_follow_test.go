package registry_test

import (
	"sync/atomic"
	"testing"
	"testing/synctest"
	"time"

	"github.com/muster-cloud/muster/model"
	"github.com/muster-cloud/muster/registry/store"
)

// A commit of the policy that fails is repeated, although nothing else changes.
func TestPublishPolicy_RepeatsAFailedCommit(t *testing.T) {
	t.Parallel()
	synctest.Test(t, func(t *testing.T) {
		var fails atomic.Bool
		f := &feed{}
		h := newHost(t, setup{feed: f, fault: func(at store.Point) error {
			if at == store.BeforeWrite && fails.Swap(false) {
				return model.Errorf(model.Unavailable, "no room")
			}
			return nil
		}})
		s := registered(t, h, nil)
		h.tell(t, model.Running, said(s, model.ServiceRunning, model.HealthOK))
		wantEntries(t, h.world, "web", 1)
		h.tell(t, model.Running, said(s, model.ServiceRunning, model.HealthBad))
		fails.Store(true)
		wantEntries(t, h.world, "web", 0)
		if fails.Load() || len(f.now()) != 0 {
			t.Errorf("the commit did not fail, or the feed still has %+v", f.now())
		}
	})
}

// A feed that accepts differences gets all entries only once, and again as a safety measure. Any other gets all of them
// after each change.
func TestPublishPolicy_PassesDifferencesToTheFeed(t *testing.T) {
	t.Parallel()
	for _, whole := range []bool{false, true} {
		synctest.Test(t, func(t *testing.T) {
			f := &feed{}
			h := newHost(t, setup{feed: f, wholeFeed: whole})
			s := registered(t, h, nil)
			wantEntries(t, h.world, "web", 0) // otherwise the first entry may arrive with the first pass
			for range 3 {
				h.tell(t, model.Running, said(s, model.ServiceRunning, model.HealthOK))
				wantEntries(t, h.world, "web", 1)
				if len(f.now()) != 1 {
					t.Errorf("the feed has %+v", f.now())
				}
				h.tell(t, model.Running, said(s, model.ServiceRunning, model.HealthBad))
				wantEntries(t, h.world, "web", 0)
				if len(f.now()) != 0 {
					t.Errorf("the feed still has %+v", f.now())
				}
			}
			keeps, updates := f.keeps.Load(), f.updates.Load()
			if !whole && (keeps != 1 || updates != 6) || whole && (keeps < 6 || updates != 0) {
				t.Errorf("it got all entries %d times and differences %d times", keeps, updates)
			}
			before := f.keeps.Load()
			time.Sleep(21 * time.Minute)
			if f.keeps.Load() == before {
				t.Error("after 21 minutes it has not got all entries again")
			}
		})
	}
}
