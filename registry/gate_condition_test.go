package registry_test

import (
	"testing"
	"testing/synctest"
	"time"

	"github.com/muster-cloud/muster/model"
)

// Whatever an entry of a service needs, it is gone when that is missing, and all else is well, and there again with it.
func TestGate_NeedsEachCondition(t *testing.T) {
	t.Parallel()
	ok := []model.CheckResult{{Name: "one", Status: model.CheckOK}, {Name: "two", Status: model.CheckOK}}
	for _, c := range []struct {
		name  string
		spoil func(t *testing.T, h *host, s *model.Service, well model.ServiceReportInput)
	}{
		{"its health", func(t *testing.T, h *host, _ *model.Service, well model.ServiceReportInput) {
			well.Health = model.HealthBad
			h.tell(t, model.Running, well)
		}},
		{"a check that has run", func(t *testing.T, h *host, _ *model.Service, well model.ServiceReportInput) {
			well.Checks = ok[:1]
			h.tell(t, model.Running, well)
		}},
		{"a check that is OK", func(t *testing.T, h *host, _ *model.Service, well model.ServiceReportInput) {
			well.Checks = []model.CheckResult{ok[0], {Name: "two", Status: model.CheckWarning}}
			h.tell(t, model.Running, well)
		}},
		{"a process", func(t *testing.T, h *host, _ *model.Service, well model.ServiceReportInput) {
			well.Status, well.PID = model.ServiceRestarting, nil
			h.tell(t, model.Running, well)
		}},
		{"an instance that runs", func(t *testing.T, h *host, _ *model.Service, well model.ServiceReportInput) {
			h.tell(t, model.Failed, well)
		}},
		{"somebody who wants it, while it drains", func(t *testing.T, h *host, s *model.Service, well model.ServiceReportInput) {
			if _, _, err := h.StopService(ctx, s.ID); err != nil {
				t.Fatal(err)
			}
			h.tell(t, model.Running, well)
		}},
	} {
		t.Run(c.name, func(t *testing.T) {
			synctest.Test(t, func(t *testing.T) {
				f := &feed{}
				h := newHost(t, setup{feed: f})
				s := registered(t, h, func(in *model.DeployServiceInput) {
					in.Checks = []model.Check{{Name: "one", Kind: model.TCPCheck}, {Name: "two", Kind: model.TCPCheck}}
				})
				well := said(s, model.ServiceRunning, model.HealthOK)
				well.Checks = ok
				h.tell(t, model.Running, well)
				wantEntries(t, h.world, "web", 1)
				c.spoil(t, h, s, well)
				wantEntries(t, h.world, "web", 0)
				if kept := f.now(); len(kept) != 0 {
					t.Errorf("the feed still keeps %+v", kept)
				}
				if now := h.Service(s.ID); now.Desired == model.WantRunning && h.Instance(h.instance.ID).Status == model.Running {
					h.tell(t, model.Running, well)
					wantEntries(t, h.world, "web", 1)
				}
			})
		})
	}
}

// A server that starts believes what it reads of a service, and publishes nothing new of it before its node was heard of.
func TestGate_OpensOnceANodeIsHeardOf(t *testing.T) {
	t.Parallel()
	synctest.Test(t, func(t *testing.T) {
		again := setup{dir: t.TempDir(), feed: &feed{}}
		h := newHost(t, again)
		s := registered(t, h, func(in *model.DeployServiceInput) { in.StableFor = 5 * time.Second })
		h.tell(t, model.Running, said(s, model.ServiceRunning, model.HealthOK))
		wantEntries(t, h.world, "web", 0)
		h.stop()
		w := open(t, again)
		time.Sleep(10 * time.Second)
		wantEntries(t, w, "web", 0)
		if _, err := w.Heartbeat(ctx, model.HeartbeatInput{UID: h.node.UID, Incarnation: 1}); err != nil {
			t.Fatal(err)
		}
		wantEntries(t, w, "web", 1)
	})
}

// A port may be closed to other hosts on purpose: that ends the entries of those services alone that ask for it.
func TestGate_NeedsAReachablePortWhereThatIsAskedFor(t *testing.T) {
	t.Parallel()
	for asked, left := range map[bool]int{true: 0, false: 1} {
		synctest.Test(t, func(t *testing.T) {
			h := newHost(t, setup{feed: &feed{}})
			s := registered(t, h, func(in *model.DeployServiceInput) { in.RequireReachable = asked })
			h.tell(t, model.Running, said(s, model.ServiceRunning, model.HealthOK))
			wantEntries(t, h.world, "web", 1)
			beat := func(conditions ...model.NodeConditionInput) {
				t.Helper()
				if _, err := h.Heartbeat(ctx, model.HeartbeatInput{UID: h.node.UID, Incarnation: 1, Conditions: &conditions}); err != nil {
					t.Fatal(err)
				}
			}
			beat(model.NodeConditionInput{Code: model.PortUnreachable, Object: "svc-99"})
			wantEntries(t, h.world, "web", 1)
			beat(model.NodeConditionInput{Code: model.PortUnreachable, Object: string(s.ID), Notice: true})
			wantEntries(t, h.world, "web", left)
			beat()
			wantEntries(t, h.world, "web", 1)
		})
	}
}

// The API cannot return a zero time, and answered INTERNAL.
func TestRegistrations_BeforeTheFeedWasReached(t *testing.T) {
	t.Parallel()
	w := open(t, setup{feed: &feed{}})
	found, err := w.Registrations(model.RegistrationFilter{}, false)
	if err != nil || found.Complete || found.AsOf.IsZero() {
		t.Errorf("found %+v, %v", found, err)
	}
}
