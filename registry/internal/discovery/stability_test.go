package discovery_test

import (
	"testing"
	"testing/synctest"
	"time"

	"github.com/muster-cloud/muster/model"
	"github.com/muster-cloud/muster/registry/internal/test/fixture"
)

// Whatever an entry of a service needs, it is gone when that is missing, and all else is well, and there again with it.
func TestGate_NeedsEachCondition(t *testing.T) {
	t.Parallel()
	ok := []model.CheckResult{{Name: "one", Status: model.CheckOK}, {Name: "two", Status: model.CheckOK}}
	for _, c := range []struct {
		name  string
		spoil func(t *testing.T, h *fixture.Host, s *model.Service, well model.ServiceReportInput)
	}{
		{"its health", func(t *testing.T, h *fixture.Host, _ *model.Service, well model.ServiceReportInput) {
			well.Health = model.HealthBad
			h.ReportStatus(t, model.Running, well)
		}},
		{"a check that has run", func(t *testing.T, h *fixture.Host, _ *model.Service, well model.ServiceReportInput) {
			well.Checks = ok[:1]
			h.ReportStatus(t, model.Running, well)
		}},
		{"a check that is OK", func(t *testing.T, h *fixture.Host, _ *model.Service, well model.ServiceReportInput) {
			well.Checks = []model.CheckResult{ok[0], {Name: "two", Status: model.CheckWarning}}
			h.ReportStatus(t, model.Running, well)
		}},
		{"a process", func(t *testing.T, h *fixture.Host, _ *model.Service, well model.ServiceReportInput) {
			well.Status, well.PID = model.ServiceRestarting, nil
			h.ReportStatus(t, model.Running, well)
		}},
		{"an instance that runs", func(t *testing.T, h *fixture.Host, _ *model.Service, well model.ServiceReportInput) {
			h.ReportStatus(t, model.Failed, well)
		}},
		{"somebody who wants it, while it drains", func(t *testing.T, h *fixture.Host, s *model.Service, well model.ServiceReportInput) {
			if _, _, err := h.StopService(fixture.Ctx, s.ID); err != nil {
				t.Fatal(err)
			}
			h.ReportStatus(t, model.Running, well)
		}},
	} {
		t.Run(c.name, func(t *testing.T) {
			synctest.Test(t, func(t *testing.T) {
				f := &fixture.Feed{}
				h := fixture.NewHost(t, fixture.Setup{Feed: f})
				s := fixture.Registered(t, h, func(in *model.DeployServiceInput) {
					in.Checks = []model.Check{{Name: "one", Kind: model.TCPCheck}, {Name: "two", Kind: model.TCPCheck}}
				})
				well := fixture.ServiceReport(s, model.ServiceRunning, model.HealthOK)
				well.Checks = ok
				h.ReportStatus(t, model.Running, well)
				fixture.WantEntries(t, h.Server, "web", 1)
				c.spoil(t, h, s, well)
				fixture.WantEntries(t, h.Server, "web", 0)
				if kept := f.Entries(); len(kept) != 0 {
					t.Errorf("the feed still keeps %+v", kept)
				}
				if now := h.Service(s.ID); now.Desired == model.WantRunning && h.Instance(h.TheInstance.ID).Status == model.Running {
					h.ReportStatus(t, model.Running, well)
					fixture.WantEntries(t, h.Server, "web", 1)
				}
			})
		})
	}
}

// A server that starts believes what it reads of a service, and publishes nothing new of it before its node was heard of.
func TestGate_OpensOnceANodeIsHeardOf(t *testing.T) {
	t.Parallel()
	synctest.Test(t, func(t *testing.T) {
		again := fixture.Setup{Dir: t.TempDir(), Feed: &fixture.Feed{}}
		h := fixture.NewHost(t, again)
		s := fixture.Registered(t, h, func(in *model.DeployServiceInput) { in.StableFor = 5 * time.Second })
		h.ReportStatus(t, model.Running, fixture.ServiceReport(s, model.ServiceRunning, model.HealthOK))
		fixture.WantEntries(t, h.Server, "web", 0)
		h.Stop()
		w := fixture.Open(t, again)
		time.Sleep(10 * time.Second)
		fixture.WantEntries(t, w, "web", 0)
		if _, err := w.Heartbeat(fixture.Ctx, model.HeartbeatInput{UID: h.TheNode.UID, Incarnation: 1}); err != nil {
			t.Fatal(err)
		}
		fixture.WantEntries(t, w, "web", 1)
	})
}

// A port may be closed to other hosts on purpose: that ends the entries of those services alone that ask for it.
func TestGate_NeedsAReachablePortWhereThatIsAskedFor(t *testing.T) {
	t.Parallel()
	for asked, left := range map[bool]int{true: 0, false: 1} {
		synctest.Test(t, func(t *testing.T) {
			h := fixture.NewHost(t, fixture.Setup{Feed: &fixture.Feed{}})
			s := fixture.Registered(t, h, func(in *model.DeployServiceInput) { in.RequireReachable = asked })
			h.ReportStatus(t, model.Running, fixture.ServiceReport(s, model.ServiceRunning, model.HealthOK))
			fixture.WantEntries(t, h.Server, "web", 1)
			beat := func(conditions ...model.NodeConditionInput) {
				t.Helper()
				if _, err := h.Heartbeat(fixture.Ctx, model.HeartbeatInput{UID: h.TheNode.UID, Incarnation: 1, Conditions: &conditions}); err != nil {
					t.Fatal(err)
				}
			}
			beat(model.NodeConditionInput{Code: model.PortUnreachable, Object: "svc-99"})
			fixture.WantEntries(t, h.Server, "web", 1)
			beat(model.NodeConditionInput{Code: model.PortUnreachable, Object: string(s.ID), Notice: true})
			fixture.WantEntries(t, h.Server, "web", left)
			beat()
			fixture.WantEntries(t, h.Server, "web", 1)
		})
	}
}

// The API cannot return a zero time, and answered INTERNAL.
func TestRegistrations_BeforeTheFeedWasReached(t *testing.T) {
	t.Parallel()
	w := fixture.Open(t, fixture.Setup{Feed: &fixture.Feed{}})
	found, err := w.Registrations(model.RegistrationFilter{}, false)
	if err != nil || found.Complete || found.AsOf.IsZero() {
		t.Errorf("found %+v, %v", found, err)
	}
}
