package registry_test

import (
	"strings"
	"testing"
	"testing/synctest"
	"time"

	"github.com/muster-cloud/muster/model"
)

func TestGate_HoldsAFlappingServiceBack(t *testing.T) {
	t.Parallel()
	synctest.Test(t, func(t *testing.T) {
		f := &feed{}
		h := newHost(t, setup{feed: f})
		s := registered(t, h, nil)
		well, bad := said(s, model.ServiceRunning, model.HealthOK), said(s, model.ServiceRunning, model.HealthBad)
		h.tell(t, model.Running, well)
		wantEntries(t, h.world, "web", 1)
		published, before := 0, true
		for range 300 { // for ten minutes it is bad for a second, then well for a second
			h.tell(t, model.Running, bad)
			time.Sleep(time.Second)
			h.tell(t, model.Running, well)
			time.Sleep(time.Second)
			synctest.Wait()
			now := len(entries(t, h.world, "web")) == 1
			if now {
				published++
			}
			before = now
		}
		if published == 0 || published > 5 || before {
			t.Errorf("it was published %d times, and at the end: %t", published, before)
		}
		c := h.condition(model.ServiceFlapping)
		if c == nil || c.Object != string(s.ID) || !strings.Contains(c.Message, "failed at least 9 times within 10 minutes") {
			t.Errorf("the condition is %+v", c)
		}
		h.tell(t, model.Running, well)
		wantEntries(t, h.world, "web", 0)
		if why := h.NotRegistered(h.Service(s.ID)); !strings.Contains(why, "it flaps") || !h.IsWithheld(h.Service(s.ID)) {
			t.Errorf("it is not registered because %q, and withheld: %t", why, h.IsWithheld(h.Service(s.ID)))
		}
		for k := range 70 {
			time.Sleep(10 * time.Second)
			h.beat(t, h.node)
			if k == 35 {
				wantEntries(t, h.world, "web", 1)
				if h.IsWithheld(h.Service(s.ID)) {
					t.Error("it is published, and withheld")
				}
			}
		}
		if c := h.condition(model.ServiceFlapping); c != nil {
			t.Errorf("ten minutes later: %+v", c)
		}
	})
}
