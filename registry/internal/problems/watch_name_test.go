package problems_test

import (
	"fmt"
	"testing"
	"testing/synctest"
	"time"

	"github.com/muster-cloud/muster/model"
	"github.com/muster-cloud/muster/registry"
	"github.com/muster-cloud/muster/registry/internal/test/fixture"
	"github.com/muster-cloud/muster/registry/internal/test/healthtest"
	"github.com/muster-cloud/muster/registry/watch"
)

func TestWatch_FollowsANameAndAnID(t *testing.T) {
	t.Parallel()
	synctest.Test(t, func(t *testing.T) {
		h := fixture.NewHost(t, fixture.Setup{Opts: registry.Options{TerminatedTTL: time.Second}})
		first := register(t, h)
		name := model.HealthFilter{ServiceID: new(model.ServiceID("api"))}
		byName, byID := healthtest.NewBoard(t, h.Server, name), healthtest.NewBoard(t, h.Server, model.HealthFilter{ServiceID: &first.ID})
		byName.WantLines("i-1 BUSY", "n1 OK", "svc-1 BUSY")
		cursor := h.ServerInfo().Cursor
		_, _, err := h.RemoveService(fixture.Ctx, first.ID)
		fixture.NoError(t, err)
		h.ReportStatus(t, model.Running)
		byName.WantLines()
		byID.WantLines("i-1 OK", "n1 OK")

		time.Sleep(3 * time.Second)
		_, err = h.WatchHealth(fixture.Ctx, &name, watch.Request{})
		fixture.WantCode(t, err, model.NotFound)
		resumed := h.Follow(t, fixture.Ctx, &name, watch.Request{Since: &cursor})
		h.TheInstance = h.Launch(t, fixture.Launch(model.Nano))
		h.ReportStatus(t, model.Running)
		h.ReportStatus(t, model.Running, fixture.ServiceReport(register(t, h), model.ServiceRunning, model.HealthBad))
		byName.WantLines("i-2 WARNING", "n1 OK", "svc-2 CRITICAL")
		fixture.Equal(t, "events for the id", nil, h.EventSeverities(byID.Events(), model.KindService))
		fixture.Equal(t, "after the resume", []string{"api REMOVED IDLE", "api DEPLOYING BUSY", "api RUNNING CRITICAL"},
			h.EventSeverities(resumed(), model.KindService))
	})
}

// serviceEvents returns a function that describes the changes which serviceChanges has sent since the last call.
func serviceEvents(t *testing.T, h *fixture.Host, filter model.ServiceFilter) func() []string {
	events, err := h.WatchServices(fixture.UntilEnd(t), &filter, watch.Request{})
	fixture.NoError(t, err)
	return func() (all []string) {
		for {
			synctest.Wait()
			select {
			case e := <-events:
				if e.Service != nil {
					all = append(all, fmt.Sprint(e.ObjectID, " left=", e.Left))
				}
			default:
				return all
			}
		}
	}
}

func TestWatch_FollowsTheNameOfAnInstance(t *testing.T) {
	t.Parallel()
	synctest.Test(t, func(t *testing.T) {
		h := fixture.NewHost(t, fixture.Setup{})
		box, name := fixture.Launch(model.Nano), model.InstanceID("box")
		box.Name = "box"
		h.Launch(t, box)
		board := healthtest.NewBoard(t, h.Server, model.HealthFilter{InstanceID: &name})
		services := serviceEvents(t, h, model.ServiceFilter{InstanceID: &name})
		_, _, err := h.TerminateInstance(fixture.Ctx, name)
		fixture.NoError(t, err)
		h.ReportStatus(t, model.Running)
		board.WantLines("i-2 IDLE")
		h.TheInstance = h.Launch(t, box)
		register(t, h)
		board.WantLines("i-2 IDLE", "i-3 BUSY", "n1 OK", "svc-1 BUSY")
		fixture.Equal(t, "serviceChanges", []string{"svc-1 left=false"}, services())
	})
}

func TestWatch_ServicesOfASilentNode(t *testing.T) {
	t.Parallel()
	synctest.Test(t, func(t *testing.T) {
		h := fixture.NewHost(t, fixture.Setup{})
		h.ReportStatus(t, model.Running, fixture.ServiceReport(register(t, h), model.ServiceRunning, model.HealthOK))
		plain := serviceEvents(t, h, model.ServiceFilter{})
		failing := serviceEvents(t, h, model.ServiceFilter{Derived: true, Health: []model.ServiceHealth{model.HealthBad}})
		time.Sleep(time.Minute)
		fixture.Equal(t, "without derived", nil, plain())
		fixture.Equal(t, "in the silence", []string{"svc-1 left=false"}, failing())
		_, err := h.Heartbeat(fixture.Ctx, model.HeartbeatInput{UID: h.TheNode.UID, Incarnation: h.TheNode.Incarnation})
		fixture.NoError(t, err)
		fixture.Equal(t, "after the return", []string{"svc-1 left=true"}, failing())
	})
}

func TestWatch_TellsARemovalAfterItsInstanceIsDeleted(t *testing.T) {
	t.Parallel()
	synctest.Test(t, func(t *testing.T) {
		h := fixture.NewHost(t, fixture.Setup{Opts: registry.Options{TerminatedTTL: time.Second}})
		register(t, h)
		cursor := h.ServerInfo().Cursor
		fixture.NoError(t, fixture.ErrOf3(h.TerminateInstance(fixture.Ctx, "i-1")))
		h.TheInstance = h.Launch(t, fixture.Launch(model.Nano))
		h.ReportStatus(t, model.Running)
		time.Sleep(3 * time.Second)
		fixture.Equal(t, "the instance", nil, h.Instance("i-1"))
		events := h.Follow(t, fixture.Ctx, &model.HealthFilter{NodeID: new("n1")}, watch.Request{Since: &cursor})()
		fixture.Equal(t, "the events", []string{"api REMOVED IDLE"}, h.EventSeverities(events, model.KindService))
	})
}
