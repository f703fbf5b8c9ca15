package heartbeats_test

import (
	"strings"
	"testing"
	"testing/synctest"
	"time"

	"github.com/muster-cloud/muster/internal/test/tier"
	"github.com/muster-cloud/muster/model"
	"github.com/muster-cloud/muster/server/core/fixture"
)

// A service that fails every other second is published at most five times, and then stays out of the feed with a
// condition that says so. After minutes of good health, the entry returns and the condition ends.
func TestGate_HoldsAFlappingServiceBack(t *testing.T) {
	tier.Require(t, tier.Full)
	t.Parallel()
	synctest.Test(t, func(t *testing.T) {
		f := &fixture.Feed{}
		h := fixture.NewHost(t, fixture.Setup{Feed: f})
		s := fixture.Registered(t, h, nil)
		well, bad := fixture.ServiceReport(s, model.ServiceRunning, model.HealthOK), fixture.ServiceReport(s, model.ServiceRunning, model.HealthBad)
		h.ReportStatus(t, model.Running, well)
		fixture.WantEntries(t, h.Server, "web", 1)
		published, before := 0, true
		for range 300 { // for ten minutes it is bad for a second, then well for a second
			h.ReportStatus(t, model.Running, bad)
			time.Sleep(time.Second)
			h.ReportStatus(t, model.Running, well)
			synctest.Sleep(time.Second)
			now := len(fixture.Entries(t, h.Server, "web")) == 1
			if now {
				published++
			}
			before = now
		}
		if published == 0 || published > 5 || before {
			t.Errorf("it was published %d times, and at the end: %t", published, before)
		}
		c := condition(h.Server, model.ServiceFlapping)
		if c == nil || c.Object != string(s.ID) || !strings.Contains(c.Message, "failed at least 9 times within 10 minutes") {
			t.Errorf("the condition is %+v", c)
		}
		h.ReportStatus(t, model.Running, well)
		fixture.WantEntries(t, h.Server, "web", 0)
		if why := h.Discovery.NotRegistered(h.Service(s.ID)); !strings.Contains(why, "it flaps") || !h.Discovery.IsWithheld(h.Service(s.ID)) {
			t.Errorf("it is not registered because %q, and withheld: %t", why, h.Discovery.IsWithheld(h.Service(s.ID)))
		}
		for k := range 70 {
			time.Sleep(10 * time.Second)
			h.Beat(t, h.TheNode)
			if k == 35 {
				fixture.WantEntries(t, h.Server, "web", 1)
				if h.Discovery.IsWithheld(h.Service(s.ID)) {
					t.Error("it is published, and withheld")
				}
			}
		}
		if c := condition(h.Server, model.ServiceFlapping); c != nil {
			t.Errorf("ten minutes later: %+v", c)
		}
	})
}
